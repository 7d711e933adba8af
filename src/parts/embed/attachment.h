// SPDX-License-Identifier: Apache-2.0
//
// Attachment: the event loop, network and stores that src/parts/server
// creates for a Cluster or a ReplicatedRows. That Cluster or ReplicatedRows
// then owns the attachment. The owner's destructor must call Detach first and
// destroy the attachment last.

#ifndef TRIVET_SRC_PARTS_EMBED_ATTACHMENT_H_
#define TRIVET_SRC_PARTS_EMBED_ATTACHMENT_H_

#include <memory>
#include <utility>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Attachment {
 public:
  virtual ~Attachment() = default;

  // Makes the attachment stop calling its owner, and waits for the calls that
  // are still running on other threads.
  virtual void Detach() = 0;

  template <typename Owner>
  static void GiveTo(Owner* owner, std::unique_ptr<Attachment> attachment) {
    owner->attachment_ = std::move(attachment);
  }
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ATTACHMENT_H_
