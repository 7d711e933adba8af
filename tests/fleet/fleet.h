// SPDX-License-Identifier: Apache-2.0
//
// Fleet: processes of the programs in tests/fleet/members, from the previous
// release and from today's code, and the journal that they write.

#ifndef TRIVET_TESTS_FLEET_FLEET_H_
#define TRIVET_TESTS_FLEET_FLEET_H_

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "tests/support/process.h"
#include "tests/support/temp_dir.h"

namespace trivet::fleet {

enum Release : size_t { kPrevious, kCurrent };

inline Release Other(Release release) {
  return release == kCurrent ? kPrevious : kCurrent;
}

// A line of the journal, such as "0.13.0 enters lock 1:7".
struct Entry {
  Release release;
  std::string verb;
  std::string subject;
  std::string detail;
};
using Journal = std::vector<Entry>;

class Fleet {
 public:
  // Kills the members. If the test has failed, prints what they have said.
  ~Fleet();

  const TempDir& folder() const { return folder_; }

  // `name` tells the members of one release apart. `arguments` follow the
  // folder on the command line.
  void Start(Release release, const std::string& name,
             const std::string& program, const Words& arguments);
  void Kill(Release release, const std::string& name);

  // Returns the first state of the journal that meets `goal`. Fails the test if
  // that state never comes, or if a member ends by itself.
  Journal Await(absl::FunctionRef<bool(const Journal&)> goal) const;

 private:
  Journal ReadJournal() const;

  const TempDir folder_;
  std::map<std::pair<Release, std::string>, Process> members_;
  std::string output_;  // What the killed members have printed.
};

}  // namespace trivet::fleet

#endif  // TRIVET_TESTS_FLEET_FLEET_H_
