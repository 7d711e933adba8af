# SPDX-License-Identifier: Apache-2.0
#
#   awk -v out=FILE -f extract_snippets.awk HEADER...
#
# Writes the examples in the headers' comments to FILE as C++. An example is an
# indented block of comment lines that has a statement and is not SQL. Examples
# need no marker, so a new one cannot escape the test. Those of one header share
# a function, unless they define main().

function end_block() {
  if (has_statement && !is_sql) code = code block
  block = ""
  has_statement = is_sql = 0
}

function end_header() {
  end_block()
  if (code == "") return
  if (code !~ /int main\(/) {
    code = "absl::Status Run(Simulation& sim) {{\n" code "}\nreturn {};\n}\n"
  }
  all = all "namespace trivet::snippets::header_" (++count) " {\n" code "}\n"
  code = ""
}

FNR == 1 {
  end_header()
  print "#include \"" FILENAME "\"" > out
}

!sub(/^ *\/\/   /, "") {
  end_block()
  next
}

{
  if (block == "") block = "#line " FNR " \"" FILENAME "\"\n"
  block = block $0 "\n"
  if (/[;}] *(\/\/.*)?$/ && /[=(]|^[^ ]+ [a-z_]+;/) has_statement = 1
  if (/^(BEGIN|CREATE|INSERT|SET)[ ;]/) is_sql = 1
}

END {
  end_header()
  if (count == 0) {
    print "extract_snippets.awk: the headers have no examples" > "/dev/stderr"
    exit 1
  }
  print "#include \"tests/header/snippet_context.h\"\n" all > out
}
