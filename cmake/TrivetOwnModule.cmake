# SPDX-License-Identifier: Apache-2.0
# Included by trivet's find modules. If the project has a module of the same name,
# this runs it and sets _trivet_other_module, wherever it is in CMAKE_MODULE_PATH.
set(_trivet_other_module "")
foreach(_trivet_folder IN LISTS CMAKE_MODULE_PATH)
  set(_trivet_module "${_trivet_folder}/Find${CMAKE_FIND_PACKAGE_NAME}.cmake")
  if(EXISTS "${_trivet_module}" AND NOT EXISTS "${_trivet_folder}/TrivetOwnModule.cmake")
    include("${_trivet_module}")
    set(_trivet_other_module "${_trivet_module}")
    break()
  endif()
endforeach()
