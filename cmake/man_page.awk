# SPDX-License-Identifier: Apache-2.0
#
#   trivet lock run --help | awk -v name=trivet-lock-run -v version=X.Y.Z -f man_page.awk
#
# Turns a command's help into a man page. It sorts the paragraphs into sections.

function escaped(text) {
  gsub(/\\/, "\\e", text)
  gsub(/-/, "\\-", text)
  gsub(/'/, "\\(aq", text)
  return text ~ /^\./ ? "\\&" text : text
}

# A tag and its text are separated by two blanks or more.
function items(first,    i, out, line) {
  for (i = first; i <= count; ++i) {
    line = lines[i]
    sub(/^ +/, "", line)
    if (lines[i] ~ /^       / && (line !~ /^-/ || lines[1] ~ /^Exit/)) {
      out = out escaped(line) "\n"
    } else if (match(line, /[^,]  +/)) {
      out = out ".TP\n\\fB" escaped(substr(line, 1, RSTART)) "\\fR\n" \
            escaped(substr(line, RSTART + RLENGTH)) "\n"
    } else {
      out = out (lines[i] ~ /^ / ? ".TP\n\\fB" escaped(line) "\\fR" : ".PP\n" escaped(line)) "\n"
    }
  }
  return out
}

# Indented lines keep their layout, and the others wrap.
function prose(    i, out, is_indented, was_indented) {
  out = ".PP\n"
  for (i = 1; i <= count; ++i) {
    is_indented = lines[i] ~ /^ /
    if (is_indented != was_indented) out = out (is_indented ? ".nf\n" : ".fi\n")
    was_indented = is_indented
    out = out escaped(lines[i]) "\n"
  }
  return out (was_indented ? ".fi\n" : "")
}

function end_paragraph(    head, i, text) {
  if (count == 0) return
  head = tolower(lines[1])
  text = prose()
  if (head ~ /^(options|positionals):$/) {
    body["OPTIONS"] = body["OPTIONS"] items(2)
  } else if (head == "subcommands:") {
    body["COMMANDS"] = items(2)
    for (i = 2; i <= count; ++i) {
      if (match(lines[i], /^  [a-z-]+/))
        body["SEE ALSO"] = body["SEE ALSO"] ".BR " escaped(name "-" substr(lines[i], 3, RLENGTH - 2)) " (1)\n"
    }
  } else if (head ~ /^exit status:/) {
    body["EXIT STATUS"] = (head == "exit status:" ? "" : "It is" escaped(substr(lines[1], 13)) "\n") items(2)
  } else if (head ~ /^  trivet /) {
    body["EXAMPLES"] = body["EXAMPLES"] text
  } else {
    i = text ~ /TRIVET_(LOCK_BACKEND|FENCING_TOKEN)/ ? "ENVIRONMENT" : "DESCRIPTION"
    body[i] = body[i] text
  }
  count = 0
}

summary == "" && NF > 0 { summary = escaped($0); next }
body["SYNOPSIS"] == "" && NF > 0 && sub(/^(Usage: )?[^ ]*trivet/, "trivet") {
  body["SYNOPSIS"] = escaped($0) "\n"
  next
}
NF == 0 { end_paragraph(); next }
{ lines[++count] = $0 }

END {
  end_paragraph()
  printf ".TH %s 1 \"\" \"trivet %s\"\n.SH NAME\n%s \\- %s\n", toupper(name), version, escaped(name), summary
  total = split("SYNOPSIS,DESCRIPTION,COMMANDS,OPTIONS,EXAMPLES,ENVIRONMENT,EXIT STATUS,SEE ALSO", order, ",")
  for (n = 1; n <= total; ++n) {
    if (body[order[n]] != "") printf ".SH %s\n%s", order[n], body[order[n]]
  }
}
