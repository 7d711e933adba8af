// SPDX-License-Identifier: Apache-2.0
//
// Parses JSON members with a SAX parser. An unexpected event fails at once, so
// a deeply nested or repetitive file is never built in memory. Syntax errors
// also arrive as events, so nothing throws.
//
//   [ {"id": ...}, ... ]   or   { "nodes": [ {"id": ...}, ... ], ... }
//   kList kNode                 kRing      kList kNode

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "nlohmann/json.hpp"
#include "src/cli/ring/member_list.h"
#include "src/cli/ring/member_row.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/text.h"
#include "src/internal/strings.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

using internal::Sv;

// An input iterator that records how far the parser has read.
class Cursor {
 public:
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  Cursor(const char* at, const char** reached) : at_(at), reached_(reached) {}
  reference operator*() const { return *at_; }
  Cursor& operator++() {
    *reached_ = ++at_;
    return *this;
  }
  Cursor operator++(int) {
    Cursor old = *this;
    ++*this;
    return old;
  }
  bool operator==(const Cursor& other) const { return at_ == other.at_; }
  bool operator!=(const Cursor& other) const { return at_ != other.at_; }

 private:
  const char* at_;
  const char** reached_;
};

// One value that is neither a list nor an object.
struct Value {
  std::string shown;
  std::optional<std::string> text;  // If it is a string.
  uint64_t number = 0;              // If it is a whole number, not negative.
};

class MembersReader : public nlohmann::json_sax<nlohmann::json> {
 public:
  MembersReader(std::string_view text, MemberList* members)
      : text_(text), reached_(text.data()), members_(members) {}

  absl::Status Read() {
    const char* const end = text_.data() + text_.size();
    nlohmann::json::sax_parse(Cursor(reached_, &reached_),
                              Cursor(end, &reached_), this);
    return status_;
  }

  bool null() override { return Take({"null", {}}); }
  bool boolean(bool b) override { return Take({b ? "true" : "false", {}}); }
  bool number_integer(int64_t n) override {  // A negative one.
    return Take({absl::StrCat(n), {}});
  }
  bool number_unsigned(uint64_t n) override {
    return Take({absl::StrCat(n), {}, n});
  }
  bool number_float(double, const std::string& written) override {
    return Take(
        {written.substr(0, kNumberShown), {}, WeightOf(written).value_or(0)});
  }
  bool string(std::string& text) override {
    return Take({Brief(text), text, WeightOf(text).value_or(0)});
  }
  bool binary(binary_t&) override { return Take({"binary", {}}); }

  bool start_array(size_t) override {
    if (where_ == kTopLevel || (where_ == kRing && field_ == "nodes")) {
      where_ = kList;
      return true;
    }
    return Take({"a list", {}});
  }
  bool end_array() override {
    where_ = in_ring_ ? kRing : kTopLevel;
    return true;
  }

  bool start_object(size_t) override {
    if (where_ == kTopLevel) {
      in_ring_ = true;
      members_->options_may_follow = true;
      where_ = kRing;
      return true;
    }
    if (where_ != kList) return Take({"an object", {}});
    where_ = kNode;
    node_ = RingNode();
    node_fields_.clear();
    node_offset_ = Offset();
    return true;
  }
  bool end_object() override {
    if (where_ == kRing) {
      if (!Has(ring_fields_, "nodes"))
        return Reject("the object has no field \"nodes\"");
      status_ = members_->CheckPoints(Offset());
      return status_.ok();
    }
    where_ = kList;
    if (!Has(node_fields_, "id"))
      return Reject(absl::StrCat(Context(), " has no field \"id\""));
    ++nodes_;
    status_ = members_->Add(std::move(node_), node_offset_);
    return status_.ok();
  }

  bool key(std::string& name) override {
    std::vector<std::string>& seen =
        where_ == kNode ? node_fields_ : ring_fields_;
    const std::vector<std::string> known =
        where_ == kNode ? std::vector<std::string>{"id", "weight", "zone"}
                        : RingFields();
    if (!Has(known, name)) {
      return Reject(absl::StrCat(Context(), " has the unknown field ",
                                 Brief(name), "; the fields are \"",
                                 absl::StrJoin(known, "\", \""), "\""));
    }
    if (Has(seen, name))
      return Reject(
          absl::StrCat(Context(), " has the field ", Brief(name), " twice"));
    seen.push_back(name);
    field_ = name;
    return true;
  }

  bool parse_error(size_t, const std::string&,
                   const nlohmann::json::exception& error) override {
    if (text_[Offset()] == '/' || text_[Offset()] == '#') {
      return Reject("invalid JSON: JSON has no comments; remove this one");
    }
    return Reject(absl::StrCat("invalid JSON: ", Reason(error.what())));
  }

 private:
  enum Where { kTopLevel, kRing, kList, kNode };
  static constexpr size_t kNumberShown = 40;

  static bool Has(const std::vector<std::string>& names,
                  const std::string& name) {
    return absl::c_linear_search(names, name);
  }

  static std::vector<std::string> RingFields() {
    std::vector<std::string> fields = {"nodes", "placement", "key_hash"};
    for (const NumberOption& option : kNumberOptions)
      fields.emplace_back(option.name);
    return fields;
  }

  // Returns the parser's message without its position and without the last
  // token, which may be long.
  static std::string Reason(std::string_view what) {
    for (const std::string_view begin : {"] ", "column ", ": "}) {
      const size_t at = what.find(begin);
      if (at != std::string_view::npos) what.remove_prefix(at + begin.size());
    }
    what = what.substr(0, what.find("; last read"));
    constexpr size_t kShown = 160;
    std::string reason(what.substr(0, kShown));
    for (char& byte : reason)
      if (byte < ' ' || byte > '~') byte = '?';
    return reason;
  }

  bool Reject(std::string_view reason) {
    status_ = members_->Reject(Offset(), reason);
    return false;
  }

  // Returns the offset of the last byte read: the end of the current value, or
  // the byte after a number.
  size_t Offset() const {
    const auto read = static_cast<size_t>(reached_ - text_.data());
    return read == 0 ? 0 : read - 1;
  }

  // Names the current object for an error message. Nodes count from 1.
  std::string Context() const {
    return where_ == kRing ? "the object" : absl::StrCat("node ", nodes_ + 1);
  }

  bool Take(const Value& value) {
    if (where_ == kTopLevel) {
      return Reject(absl::StrCat("found ", value.shown,
                                 " instead of a list or an object"));
    }
    if (where_ == kList && value.text.has_value()) {
      ++nodes_;
      status_ = members_->Add({*value.text, 1, ""}, Offset());
      return status_.ok();
    }
    if (where_ == kList)
      return Reject(absl::StrCat(Context(), " is ", value.shown,
                                 "; it must be an object"));
    if (where_ == kNode && field_ == "weight")
      return TakeNumber(value, &node_.weight);
    if (where_ == kNode) {
      if (field_ == "zone" && value.shown == "null") return true;
      if (!value.text.has_value()) return RejectValue(value, "a string");
      (field_ == "id" ? node_.id : node_.zone) = *value.text;
      return true;
    }
    if (field_ == "nodes") return RejectValue(value, "a list");
    if (field_ == "placement") return TakePlacement(value);
    if (field_ == "key_hash") return TakeKeyHash(value);
    for (const NumberOption& option : kNumberOptions) {
      if (field_ == option.name)
        return TakeNumber(value, &(members_->file.options.*option.member));
    }
    return false;
  }

  bool TakeNumber(const Value& value, uint32_t* into) {
    if (value.number < 1 || value.number > UINT32_MAX)
      return RejectValue(value, "a whole number from 1 to 4294967295");
    *into = static_cast<uint32_t>(value.number);
    return true;
  }

  bool TakePlacement(const Value& value) {
    const std::optional<Placement> placement =
        value.text.has_value() ? PlacementOf(*value.text) : std::nullopt;
    if (!placement.has_value()) {
      return RejectValue(
          value, absl::StrCat("one of \"",
                              absl::StrJoin(PlacementNames(), "\", \""), "\""));
    }
    members_->file.options.placement = *placement;
    return true;
  }

  bool TakeKeyHash(const Value& value) {
    const std::optional<KeyHash> hash = KeyHashNamed(value.text.value_or(""));
    if (!hash.has_value()) {
      return RejectValue(
          value, absl::StrCat("one of \"",
                              absl::StrJoin(KeyHashNames(), "\", \""), "\""));
    }
    members_->file.options.key_hash = *hash;
    return true;
  }

  bool RejectValue(const Value& value, const std::string& expected) {
    return Reject(absl::StrCat(Context(), ": ", field_, " is ", value.shown,
                               "; it must be ", expected));
  }

  const std::string_view text_;
  const char* reached_;
  MemberList* const members_;
  absl::Status status_;
  Where where_ = kTopLevel;
  bool in_ring_ = false;  // The list is inside an object.
  std::string field_;     // The key of the next value.
  std::vector<std::string> ring_fields_;
  std::vector<std::string> node_fields_;
  RingNode node_;
  size_t node_offset_ = 0;
  size_t nodes_ = 0;  // The number of nodes parsed so far.
};

}  // namespace

absl::Status ParseJsonMembers(std::string_view text, MemberList* members) {
  return MembersReader(text, members).Read();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
