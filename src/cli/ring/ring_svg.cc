// SPDX-License-Identifier: Apache-2.0
//
// Prints the report as SVG. The circle is on the left and runs clockwise from
// twelve o'clock. The nodes are on the right, each with a bar in its colour.
//
//   2 nodes, 320 points
//      .--aaa--.        a  [=======|==]  54 %      | is the fair share
//     b         a       b  [=======|]    46 %
//      '--bab--'
//
// With a change there are two bands and two bars, before and after.

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <ostream>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/types/span.h"
#include "src/cli/ring/ring_arcs.h"
#include "src/cli/ring/ring_labels.h"
#include "src/cli/ring/ring_report.h"
#include "src/cli/text.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr double kPi = 3.14159265358979323846;

// --- Colours -----------------------------------------------------------------

// Converts HSL to the RGB channel that `shift` selects. `hue` is in turns.
int ColourPart(double hue, double lightness, double shift) {
  constexpr double kSaturation = 0.62;
  const double chroma = (1 - std::abs(2 * lightness - 1)) * kSaturation;
  const double place = std::fmod(hue + shift, 1.0) * 6;
  const double part =
      std::min(1.0, std::max(0.0, std::abs(place - 3) - 1)) - 0.5;
  return static_cast<int>(std::lround(255 * (lightness + chroma * part)));
}

// Steps of the golden ratio keep consecutive hues far apart. Varying the
// lightness helps colour-blind readers.
std::string ColourOf(size_t member) {
  constexpr double kLightness[] = {0.46, 0.58, 0.35};
  const double hue = 0.58 + 0.618033988749895 * static_cast<double>(member);
  const double lightness = kLightness[member % 3];
  return absl::StrFormat("#%02x%02x%02x", ColourPart(hue, lightness, 0),
                         ColourPart(hue, lightness, 2.0 / 3),
                         ColourPart(hue, lightness, 1.0 / 3));
}

// --- The circle --------------------------------------------------------------

constexpr double kCentreX = 310;
constexpr double kCentreY = 388;
constexpr double kRadius = 262;

struct Band {
  double radius;  // Measured to the middle of the band.
  double width;
  size_t CircleArc::*owner;
};

// Appends a part of a band of at most a quarter turn. Parts below one degree
// are drawn with straight edges.
void AppendSector(double begin, double end, const Band& band,
                  std::string* path) {
  const double outer = band.radius + band.width / 2;
  const double inner = band.radius - band.width / 2;
  const bool straight = end - begin < 1.0 / 360;
  const auto go = [&](const std::string& how, double radius, double turn) {
    absl::StrAppendFormat(path, "%s%.2f %.2f", how,
                          kCentreX + radius * std::sin(2 * kPi * turn),
                          kCentreY - radius * std::cos(2 * kPi * turn));
  };
  const auto curve = [&](double radius, int sweep) {
    return straight ? "L"
                    : absl::StrFormat("A%g %g 0 0 %d ", radius, radius, sweep);
  };
  go("M", outer, begin);
  go(curve(outer, 1), outer, end);
  go("L", inner, end);
  go(curve(inner, 0), inner, begin);
  path->append("Z");
}

void AppendArc(const CircleArc& arc, const Band& band, std::string* path) {
  const int parts = static_cast<int>(std::ceil(4 * (arc.end - arc.begin)));
  const double length = (arc.end - arc.begin) / parts;
  for (int i = 0; i < parts; ++i) {
    AppendSector(arc.begin + length * i, arc.begin + length * (i + 1), band,
                 path);
  }
}

// Prints up to two paths per owner: the arcs that stay, and those that move.
void PrintBand(const Circle& circle, const Band& band, bool pales,
               const std::vector<std::string>& ids, std::ostream& out) {
  std::vector<std::string> moving(ids.size());
  std::vector<std::string> staying(ids.size());
  for (const CircleArc& arc : circle.arcs) {
    auto& paths = arc.before == arc.after ? staying : moving;
    AppendArc(arc, band, &paths[arc.*band.owner]);
  }
  const auto print = [&](const std::vector<std::string>& paths,
                         const char* more) {
    for (size_t i = 0; i < ids.size(); ++i) {
      if (paths[i].empty()) continue;
      out << "<path fill=\"" << ColourOf(i) << "\"" << more << " d=\""
          << paths[i] << "\"><title>" << XmlText(Shown(ids[i]))
          << "</title></path>\n";
    }
  };
  print(staying, pales ? " opacity=\".22\"" : "");
  print(moving, "");
}

// Returns a generous estimate of the width of XML text, in units of the font's
// size. The viewer chooses the font.
double EmsOf(const std::string& text) {
  double ems = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const auto byte = static_cast<unsigned char>(text[at]);
    if (byte == '&') at = text.find(';', at);
    if (byte >= 0xE0 || absl::StrContains("&%@MWmw", static_cast<char>(byte))) {
      ems += 1;
    } else if (byte >= 0xC0 || absl::ascii_isupper(byte)) {
      ems += 0.78;
    } else if (byte < 0x80) {
      ems += absl::StrContains(" -.:fijlrt", text[at]) ? 0.38 : 0.64;
    }
  }
  return ems;
}

// A `room` above 0 is the width into which wider text is squeezed.
void PrintText(double x, double y, const char* style, const std::string& text,
               std::ostream& out, double room = 0) {
  out << absl::StreamFormat("<text x=\"%g\" y=\"%g\" class=\"%s\"", x, y,
                            style);
  if (room > 0 && EmsOf(text) * (style[0] == 's' ? 9 : 13) > room) {
    out << absl::StreamFormat(
        " textLength=\"%g\" lengthAdjust=\"spacingAndGlyphs\"", room);
  }
  out << ">" << text << "</text>\n";
}

void PrintCircle(const RingReport& report, const Circle& circle,
                 const std::vector<std::string>& ids, std::ostream& out) {
  if (!report.change.has_value()) {
    PrintBand(circle, {kRadius - 45, 90, &CircleArc::before}, false, ids, out);
  } else {
    PrintBand(circle, {kRadius - 90, 54, &CircleArc::before}, true, ids, out);
    PrintBand(circle, {kRadius - 30, 60, &CircleArc::after}, true, ids, out);
    PrintText(kCentreX, kCentreY - 12, "m", "inner band: before", out);
    PrintText(kCentreX, kCentreY + 6, "m", "outer band: after", out);
    PrintText(kCentreX, kCentreY + 24, "m", "pale: keys that do not move", out);
  }
  const double below = kCentreY + kRadius + 32;
  if (circle.sectors > 0) {
    PrintText(
        kCentreX, below, "m",
        absl::StrFormat("the ring is drawn as %d sectors, each in the "
                        "colour of its %s owner",
                        circle.sectors, circle.is_sample ? "first" : "main"),
        out);
  }
}

// --- The nodes ---------------------------------------------------------------

// A node before or after the change. Weight 0 means that it is not a member.
struct Side {
  uint32_t weight = 0;
  double share = 0;
  double fair = 0;  // Its weight divided by the total weight.
};

struct Row {
  size_t member = 0;
  Side before;
  Side after;
};

std::vector<Row> RowsOf(const RingReport& report,
                        const std::vector<std::string>& ids) {
  std::vector<Row> rows(ids.size());
  for (size_t i = 0; i < rows.size(); ++i) rows[i].member = i;
  const auto fill = [&](const RingView& view, Side Row::*side) {
    double weights = 0;
    for (const RingNode& node : view.ring.nodes()) weights += node.weight;
    for (size_t n = 0; n < view.shares.size(); ++n) {
      const RingNode& node = view.ring.nodes()[n];
      const auto at = std::lower_bound(ids.begin(), ids.end(), node.id);
      rows[static_cast<size_t>(at - ids.begin())].*
          side = {node.weight, view.shares[n], node.weight / weights};
    }
  };
  fill(report.before, &Row::before);
  fill(report.change.has_value() ? report.change->after : report.before,
       &Row::after);
  return rows;
}

// Above kRowsMax nodes, the picture lists only the changed, the most loaded and
// the least loaded nodes, in that order.
constexpr size_t kRowsMax = 240;
constexpr size_t kExtremes = 50;
void KeepExtremes(std::vector<Row>* rows) {
  const auto rank = [](const Row& row) {
    const bool changes = row.before.weight != row.after.weight;
    const double load =
        row.after.weight == 0 ? 0 : row.after.share / row.after.fair;
    return std::make_tuple(changes, load, row.member);
  };
  std::sort(rows->begin(), rows->end(),
            [&](const Row& a, const Row& b) { return rank(a) > rank(b); });
  rows->erase(rows->begin() + kExtremes, rows->end() - kExtremes);
}

// A few large rows in one column, or many small rows in several columns.
struct Layout {
  explicit Layout(size_t rows)
      : small(rows > kLargeMax),
        columns(small ? (rows + kSmallMax - 1) / kSmallMax : 1),
        per_column((rows + columns - 1) / columns),
        height(small ? 11.6 : 22),
        label(small ? 112 : 168),
        bar(small ? 80 : 230),
        column(small ? 316 : 560),
        label_max(small ? 20 : 22) {}

  // Maximum rows per column.
  static constexpr size_t kLargeMax = 25;
  static constexpr size_t kSmallMax = 48;

  bool small;
  size_t columns;
  size_t per_column;
  double height;
  double label;  // Widths.
  double bar;
  double column;
  size_t label_max;  // In characters.
};

constexpr double kRowsX = 640;
constexpr double kRowsY = 134;

std::string Percent(double share) {
  return absl::StrFormat("%.*f%%", share < 0.01 ? 4 : 2, 100 * share);
}

std::string Arcs(size_t count) {
  return absl::StrFormat("%d arc%s", count, count == 1 ? "" : "s");
}

std::string ValueOf(const Row& row, bool changes) {
  const std::string before = Percent(row.before.share);
  const std::string after = Percent(row.after.share);
  if (!changes)
    return absl::StrFormat("%s, %.3f of fair", after,
                           row.after.share / row.after.fair);
  if (row.before.weight == 0) return "new: " + after;
  if (row.after.weight == 0) return before + ": gone";
  return absl::StrCat(before, " &#8594; ", after);
}

// Returns the weight's label, which is empty for an unchanged weight of 1.
std::string WeightOf(const Row& row) {
  const uint32_t before = row.before.weight;
  const uint32_t after = row.after.weight;
  if (before != 0 && after != 0 && before != after)
    return absl::StrCat(" &#215;", before, "&#8594;", after);
  const uint32_t weight = std::max(before, after);
  return weight == 1 ? "" : absl::StrCat(" &#215;", weight);
}

void PrintRow(const Row& row, const std::string& id, const std::string& label,
              const Layout& layout, bool changes, double scale, double x,
              double y, std::ostream& out) {
  const double bar_x = x + layout.label;
  const double height = layout.height * 0.68;
  const std::string colour = ColourOf(row.member);
  const std::string weight = WeightOf(row);
  const char* const style = layout.small ? "s" : "l";
  const double base = y + layout.height * 0.56;
  out << "<g><title>" << XmlText(Shown(id)) << "</title>\n";
  PrintText(x, base, style, XmlText(label) + weight, out, layout.label - 6);
  const auto bar = [&](double top, double tall, double share,
                       const char* more) {
    out << absl::StreamFormat(
        "<rect x=\"%.2f\" y=\"%.2f\" width=\"%.2f\" height=\"%.2f\" "
        "fill=\"%s\"%s/>\n",
        bar_x, top, share * scale, tall, colour, more);
  };
  if (changes) {
    bar(y, height * 0.42, row.before.share, " opacity=\".35\"");
    bar(y + height * 0.46, height * 0.54, row.after.share, "");
  } else {
    bar(y, height, row.after.share, "");
  }
  if (row.after.weight > 0) {
    out << absl::StreamFormat("<path class=\"f\" d=\"M%.2f %.2fV%.2f\"/>\n",
                              bar_x + row.after.fair * scale, y - 1,
                              y + height + 1);
  }
  PrintText(bar_x + layout.bar + 6, base, style, ValueOf(row, changes), out);
  out << "</g>\n";
}

void PrintRows(const std::vector<Row>& rows,
               const std::vector<std::string>& ids, const Layout& layout,
               bool changes, std::ostream& out) {
  double longest = 0;
  std::vector<std::string> listed;
  for (const Row& row : rows) {
    listed.push_back(ids[row.member]);
    longest =
        std::max({longest, row.before.share, row.after.share, row.after.fair});
  }
  const auto labels = LabelsOf(listed, layout.label_max);
  const auto beside_weight = LabelsOf(listed, layout.label_max - 4);
  for (size_t i = 0; i < rows.size(); ++i) {
    const std::string& id = listed[i];
    const size_t column = i / layout.per_column;
    const size_t line = i % layout.per_column;
    PrintRow(rows[i], id,
             (WeightOf(rows[i]).empty() ? labels : beside_weight).at(id),
             layout, changes, layout.bar / longest,
             kRowsX + static_cast<double>(column) * layout.column,
             kRowsY + static_cast<double>(line) * layout.height, out);
  }
}

// Lists the moves between pairs of nodes, if they fit below the rows.
void PrintPairs(const std::vector<Move>& pairs,
                const std::vector<std::string>& ids, size_t rows,
                std::ostream& out) {
  if (rows + 2 + pairs.size() > Layout::kLargeMax) return;
  const Layout layout(rows);
  const auto labels = LabelsOf(ids, layout.label_max);
  double y = kRowsY + static_cast<double>(rows + 2) * layout.height;
  const auto node = [&](double x, const std::string& id) {
    const auto at = std::lower_bound(ids.begin(), ids.end(), id);
    out << absl::StreamFormat(
        "<rect x=\"%g\" y=\"%g\" width=\"11\" height=\"11\" fill=\"%s\"/>\n", x,
        y - 10.5, ColourOf(static_cast<size_t>(at - ids.begin())));
    PrintText(x + 17, y, "l", XmlText(labels.at(id)), out, layout.label - 23);
  };
  for (const Move& pair : pairs) {
    node(kRowsX, pair.from);
    PrintText(kRowsX + layout.label, y, "l", "&#8594;", out);
    node(kRowsX + layout.label + 30, pair.to);
    PrintText(kRowsX + layout.label + layout.bar + 6, y, "l",
              absl::StrFormat("%s in %s", Percent(pair.share), Arcs(pair.arcs)),
              out);
    y += layout.height;
  }
}

// --- The document ------------------------------------------------------------

std::string Summary(const RingView& view) {
  return absl::StrFormat("%d nodes, %d %s, max/mean %.3f, min/mean %.3f",
                         view.ring.nodes().size(), view.ring.vnode_count(),
                         view.unit(), view.max_over_mean, view.min_over_mean);
}

std::string Subtitle(const RingReport& report) {
  if (!report.change.has_value()) {
    return absl::StrFormat("fingerprint %016x",
                           report.before.ring.Fingerprint());
  }
  const Moves& moves = report.change->moves;
  if (moves.replicas == 1)
    return absl::StrFormat("the change moves %.3f%% of the keys, in %s",
                           100 * moves.share, Arcs(moves.transfers.size()));
  return absl::StrFormat("the change makes %.5f copies per key, in %s",
                         moves.share, Arcs(moves.transfers.size()));
}

void PrintHead(const RingReport& report, double width, std::ostream& out) {
  constexpr double kHeight = 740;
  out << absl::StreamFormat(
      "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%g\" height=\"%g\" "
      "viewBox=\"0 0 %g %g\">\n",
      width, kHeight, width, kHeight);
  out << "<style>text{font-family:sans-serif;font-size:13px;fill:#222}"
         ".h{font-size:19px}.g{fill:#666}.m{fill:#666;text-anchor:middle}"
         ".s{font-size:9px}.f{stroke:#222;stroke-width:1.2;fill:none}"
         "</style>\n<rect width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n";
  PrintText(30, 42, "h", Summary(report.before), out);
  if (report.change.has_value()) {
    PrintText(30, 68, "h", "after the change: " + Summary(report.change->after),
              out);
  }
  PrintText(30, report.change.has_value() ? 92 : 66, "g", Subtitle(report),
            out);
}

}  // namespace

void PrintSvg(const RingReport& report, std::ostream& out) {
  const HashRing& before = report.before.ring;
  const bool changes = report.change.has_value();
  const HashRing& after = changes ? report.change->after.ring : before;
  const std::vector<std::string> ids = MembersOf(before, after);
  std::vector<Row> rows = RowsOf(report, ids);
  const bool all = rows.size() <= kRowsMax;
  if (!all) KeepExtremes(&rows);
  const Layout layout(rows.size());

  const double width =
      kRowsX + 30 + static_cast<double>(layout.columns) * layout.column;
  PrintHead(report, width, out);
  PrintCircle(report, CircleOf(before, after), ids, out);
  PrintText(
      kRowsX, kRowsY - 20, "g",
      absl::StrCat(all ? ""
                       : absl::StrFormat(
                             "the changed, fullest and emptiest of %d nodes; ",
                             ids.size()),
                   "bar: a node's share; line: its fair share"),
      out);
  PrintRows(rows, ids, layout, changes, out);
  if (report.change.has_value() && all)
    PrintPairs(report.change->moves.pairs, ids, rows.size(), out);
  out << "</svg>\n";
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
