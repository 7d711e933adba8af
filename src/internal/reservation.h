// SPDX-License-Identifier: Apache-2.0
//
// Reservation: records that a store object, or a name on a transport, has a
// user, so that a second user can be refused.
//
// The records are kept in a list of the process, and not in the objects. Those
// objects belong to the host, which may copy them.
//
// Thread safety: thread-compatible. Different Reservations may be used on
// different threads.

#ifndef TRIVET_SRC_INTERNAL_RESERVATION_H_
#define TRIVET_SRC_INTERNAL_RESERVATION_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SimulatedProcess;

class TRIVET_EXPORT Reservation {
 public:
  // Who uses a name. A coordinator or participant (a role) shares its name with
  // its standbys. A node of a Cluster or ReplicatedRows must be the only user
  // of its name.
  enum class NameUser { kRole, kNode };

  // A function that returns whether the reservation's user has ended, even if
  // that user has not been destroyed yet. The function may run on any thread,
  // and must not use a Reservation.
  using HasEnded = std::function<bool()>;

  Reservation();
  ~Reservation();
  Reservation(const Reservation&) = delete;
  Reservation& operator=(const Reservation&) = delete;

  // Reserves the KeyValueStore `store`, or fails with kFailedPrecondition.
  // `process` is the user's process in a simulation, and otherwise null. The
  // crash of that process frees the store.
  absl::Status TakeStore(const void* store, const SimulatedProcess* process);

  // Reserves `name` on `transport`, or fails with kAlreadyExists.
  absl::Status TakeName(const Transport* transport, const std::string& name,
                        NameUser user, HasEnded has_ended = nullptr);

  // Whether some Reservation has `name` on `transport`.
  static bool HasName(const Transport* transport, const std::string& name);

  // Ends the reservation, if there is one. The destructor does that too.
  void Release();

 private:
  struct Entry;
  struct List;

  bool Take(Entry entry);

  std::unique_ptr<Entry> entry_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_RESERVATION_H_
