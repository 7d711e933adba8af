# SPDX-License-Identifier: Apache-2.0
#
# Doxygen's input filter. The headers have plain "//" comments; this turns them
# into Doxygen's, and keeps indented examples and diagrams verbatim. A class
# without a comment gets the overview of its file, if that names it.

function escaped(text) {
  gsub(/[\\@<>#%&"]/, "\\\\&", text)
  return text
}

function emit(line) {
  print line
  if (in_overview) overview = overview line "\n"
}

function end_verbatim() {
  if (verbatim) emit("@endverbatim")
  verbatim = 0
}

function end_comment() {
  end_verbatim()
  if (in_comment) print "*/"
  in_comment = in_overview = 0
}

/SPDX-License-Identifier/ {
  print "namespace std {}\n/** @file"
  in_comment = in_overview = 1
  next
}

# Drop the inline namespace, other libraries' types, and section markers.
/^inline namespace|^struct [a-z_0-9]+;|\/\/ namespace v[0-9]|^ *\/\/ (---|NOLINT|lib.*own name)/ { next }

sub(/^ *\/\/ ?/, "") {
  if (!in_comment) print "/**"
  in_comment = 1
  if (/^  / && !verbatim) {
    emit("@verbatim")
    verbatim = 1
  }
  if (/^[^ ]/) end_verbatim()
  emit(verbatim ? $0 : escaped($0))
  next
}

/^(class|struct) .*[^;]$/ && !in_comment && previous !~ /^template/ {
  name = $2 == "TRIVET_EXPORT" ? $3 : $2
  if (index(overview, name) > 0) printf "/**%s*/\n", overview
}

{
  previous = $0
  end_comment()
  if (!/^#|\/\/ (namespace|NOLINT)/ && match($0, /  \/\/ /)) {
    $0 = substr($0, 1, RSTART) "///< " escaped(substr($0, RSTART + RLENGTH))
  }
  print
}
