# SPDX-License-Identifier: Apache-2.0
#
# Draws the README's chart from the output of summary_table: the rows for 90
# nodes, with 36-byte keys.

BEGIN { FS = " *[|] *" }

$2 == 90 && $4 + 0 > 0 {
  label[++rows] = $3
  time[rows] = $4
  if ($4 > longest) longest = $4
}

END {
  height = 64 + 26 * rows
  printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"720\" height=\"%d\"", height
  printf " viewBox=\"0 0 720 %d\" font-family=\"sans-serif\" font-size=\"14\">\n", height
  printf "<rect width=\"720\" height=\"%d\" rx=\"8\" fill=\"#fff\"/>\n", height
  print "<text x=\"16\" y=\"28\" font-weight=\"bold\">Nanoseconds for one lookup: 90 nodes," \
        " 36-byte keys. Shorter is better.</text>"
  for (row = 1; row <= rows; ++row) {
    y = 22 + 26 * row
    width = 390 * time[row] / longest
    printf "<text x=\"258\" y=\"%d\" text-anchor=\"end\">%s</text>\n", y + 14, label[row]
    printf "<rect x=\"268\" y=\"%d\" width=\"%.1f\" height=\"18\" fill=\"%s\"/>\n", y, width,
           label[row] ~ /^trivet/ ? "#1f6fb5" : "#9aa0a6"
    printf "<text x=\"%.1f\" y=\"%d\">%s</text>\n", 274 + width, y + 14, time[row]
  }
  print "</svg>"
}
