// SPDX-License-Identifier: Apache-2.0
//
// Two formats that an elected role shares with the command `trivet txn`: the
// name of the lock for the role's election, and the record that states where
// the role's log and data are.

#ifndef TRIVET_SRC_PARTS_ROLES_ROLE_FORMAT_H_
#define TRIVET_SRC_PARTS_ROLES_ROLE_FORMAT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/bytes.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline std::string LockOfRole(const std::string& name) {
  return "trivet-role-" + name;
}

// An elected role NAME has a second log, NAME.home. It records the expected
// locations of the role's main log and data; see roles/home.h.
inline constexpr char kHomeSuffix[] = ".home";

struct Home {
  std::string log;
  // The id and the location of a participant's data. They are the fields `id`
  // and `place` of Resource::Identity.
  std::string data_id = {};
  std::string data = {};
};

inline constexpr uint8_t kHomeVersion = 1;

inline std::string EncodeHome(const Home& home) {
  std::string record;
  ByteWriter writer(&record);
  writer.U8(kHomeVersion);
  for (const std::string* field : {&home.log, &home.data_id, &home.data})
    writer.Bytes(*field);
  return record;
}

inline absl::StatusOr<Home> DecodeHome(std::string_view record) {
  ByteReader reader(record);
  if (reader.U8() > kHomeVersion)
    return absl::UnimplementedError("a newer trivet has written its home log");
  Home home;
  for (std::string* field : {&home.log, &home.data_id, &home.data})
    *field = reader.Bytes(record.size());
  if (reader.Finished()) return home;
  return absl::DataLossError("its home log is damaged");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_ROLE_FORMAT_H_
