// SPDX-License-Identifier: Apache-2.0
//
// ResourceWithMarkers: the base of the test resources that keep markers in
// every term. A derived class implements Audit.

#ifndef TRIVET_TESTS_TESTING_CONFORMANCE_RESOURCE_WITH_MARKERS_H_
#define TRIVET_TESTS_TESTING_CONFORMANCE_RESOURCE_WITH_MARKERS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/audit/markers.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"

namespace trivet {

class ResourceWithMarkers : public Resource, public internal::Markers {
 public:
  absl::StatusOr<internal::RepairAccess> OpenForRepair(
      const std::string& /*participant*/) override {
    return absl::UnimplementedError("the suite repairs nothing");
  }

 protected:
  static Identity IdentityAt(Epoch epoch) {
    Identity identity = {"id", epoch};
    internal::ResourceAccess::AnnounceMarkers(&identity);
    return identity;
  }

 private:
  internal::Markers* markers() override { return this; }
};

}  // namespace trivet

#endif  // TRIVET_TESTS_TESTING_CONFORMANCE_RESOURCE_WITH_MARKERS_H_
