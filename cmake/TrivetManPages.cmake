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
  string(REPLACE "${TOOL}" trivet help "${help}")
  string(REGEX MATCH "\n(Subcommands|SUBCOMMANDS):\n( [^\n]*\n)+" list "${help}")
  string(REGEX MATCHALL "\n  [a-z-]+" subcommands "${list}")
  list(TRANSFORM subcommands STRIP)

  string(REPLACE "\\" "\\e" text "${help}")
  string(REPLACE "-" "\\-" text "${text}")
  string(REPLACE "'" "\\(aq" text "${text}")
  string(REPLACE "\n." "\n\\&." text "${text}")
  string(STRIP "${text}" text)
  string(REGEX MATCH "^[^\n]*" summary "${text}")
  string(TOUPPER ${name} title)
  set(page ".TH ${title} 1 \"\" \"trivet ${VERSION}\"\n.SH NAME\n${name} \\- ${summary}\n")
  string(APPEND page ".SH DESCRIPTION\n.nf\n${text}\n.fi\n")
  if(subcommands)
    string(APPEND page ".SH SEE ALSO\n")
  endif()
  foreach(subcommand IN LISTS subcommands)
    string(APPEND page ".BR ${name}\\-${subcommand} (1)\n")
    write_pages(${ARGN} ${subcommand})
  endforeach()
  file(WRITE ${TO}/${name}.1 "${page}")
endfunction()

file(REMOVE_RECURSE ${TO})
write_pages()
