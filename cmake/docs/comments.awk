# SPDX-License-Identifier: Apache-2.0
#
# Doxygen's input filter. The headers have plain "//" comments; this turns them
# into Doxygen's, and keeps indented examples and diagrams verbatim.

function escaped(text) {
  gsub(/[\\@<>#%&"]/, "\\\\&", text)
  return text
}

function end_verbatim() {
  if (verbatim) print "@endverbatim"
  verbatim = 0
}

function end_comment() {
  end_verbatim()
  if (in_comment) print "*/"
  in_comment = 0
}

/SPDX-License-Identifier/ {
  print "namespace std {}\n/** @file"
  in_comment = 1
  next
}

# Drop the inline namespace, other libraries' types, and section markers.
/^inline namespace|^struct [a-z_0-9]+;|\/\/ namespace v[0-9]|^ *\/\/ (---|NOLINT)/ { next }

sub(/^ *\/\/ ?/, "") {
  if (!in_comment) print "/**"
  in_comment = 1
  if (/^  / && !verbatim) {
    print "@verbatim"
    verbatim = 1
  }
  if (/^[^ ]/) end_verbatim()
  print verbatim ? $0 : escaped($0)
  next
}

{
  end_comment()
  if (!/^#|\/\/ (namespace|NOLINT)/ && match($0, /  \/\/ /)) {
    $0 = substr($0, 1, RSTART) "///< " escaped(substr($0, RSTART + RLENGTH))
  }
  print
}
