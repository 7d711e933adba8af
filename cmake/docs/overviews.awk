# SPDX-License-Identifier: Apache-2.0
#
# Reads Doxygen's list of classes, annotated.html, and fails if a class or
# struct has no overview. Doxygen itself does not warn of that with EXTRACT_ALL.

/class="icon">C<.*<td class="desc">/ {
  ++classes
  if (!match($0, /[^>]*<\/a><\/td><td class="desc"><\/td>/)) next
  name = substr($0, RSTART)
  sub(/<.*/, "", name)
  print name " has no overview: write a comment above it, in include/trivet"
  ++missing
}

END {
  if (!classes) print FILENAME " lists no class: has Doxygen's format changed?"
  exit !classes || missing
}
