// SPDX-License-Identifier: Apache-2.0
//
// PeerTable: interns role names, so that machines handle only integers. Names
// are never removed, so those from the network must go through InternBounded.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_PEER_TABLE_H_
#define TRIVET_SRC_TXN_PEER_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "trivet/config.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the transport address in `full_name`: the part before the last '#',
// or all of it if there is none.
inline std::string_view AddressOf(std::string_view full_name) {
  return full_name.substr(0, full_name.rfind('#'));
}

class PeerTable {
 public:
  static constexpr size_t kPeersMax = 65536;
  static constexpr size_t kNameBytesMax = 512;

  PeerTable() = default;
  PeerTable(const PeerTable&) = delete;
  PeerTable& operator=(const PeerTable&) = delete;
  // A move keeps the views in `ids_` valid, whereas a copy would not.
  PeerTable(PeerTable&&) noexcept = default;

  // For trusted names, from the host or the log. Never fails.
  PeerId Intern(std::string_view name) {
    if (const auto known = Find(name)) return *known;
    const auto id = static_cast<PeerId>(names_.size());
    names_.emplace_back(name);
    ids_.emplace(names_.back(), id);  // A deque never moves its elements.
    return id;
  }

  // For names from the network. Returns nullopt for a new name if it is empty
  // or too long, or if the table is full.
  std::optional<PeerId> InternBounded(std::string_view name) {
    if (const auto known = Find(name)) return known;
    if (name.empty() || name.size() > kNameBytesMax ||
        names_.size() >= kPeersMax) {
      return std::nullopt;
    }
    return Intern(name);
  }

  std::optional<PeerId> Find(std::string_view name) const {
    const auto it = ids_.find(name);
    if (it == ids_.end()) return std::nullopt;
    return it->second;
  }

  // REQUIRES: `id` came from this table.
  const std::string& Name(PeerId id) const {
    return names_[static_cast<size_t>(id)];
  }

  size_t size() const { return names_.size(); }

 private:
  std::deque<std::string> names_;
  std::unordered_map<std::string_view, PeerId> ids_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_PEER_TABLE_H_
