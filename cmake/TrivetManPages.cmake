# SPDX-License-Identifier: Apache-2.0
#
#   cmake -DTOOL=PROGRAM -DTO=FOLDER -DVERSION=X.Y.Z -P TrivetManPages.cmake
#
# Writes a man page for the tool and for each of its subcommands, from --help.
cmake_minimum_required(VERSION 3.22)

function(write_pages)
  execute_process(COMMAND ${TOOL} ${ARGN} --help OUTPUT_VARIABLE help
                  COMMAND_ERROR_IS_FATAL ANY)
  string(JOIN - name trivet ${ARGN})
  string(REGEX MATCH "\n(Subcommands|SUBCOMMANDS):\n( [^\n]*\n)+" list "${help}")
  string(REGEX MATCHALL "\n  [a-z-]+" subcommands "${list}")
  list(TRANSFORM subcommands STRIP)

  execute_process(COMMAND ${TOOL} ${ARGN} --help
                  COMMAND awk -v name=${name} -v version=${VERSION} -f ${converter}
                  OUTPUT_FILE ${TO}/${name}.1 COMMAND_ERROR_IS_FATAL ANY)
  foreach(subcommand IN LISTS subcommands)
    write_pages(${ARGN} ${subcommand})
  endforeach()
endfunction()

set(converter ${CMAKE_CURRENT_LIST_DIR}/man_page.awk)
file(REMOVE_RECURSE ${TO})
file(MAKE_DIRECTORY ${TO})
write_pages()
