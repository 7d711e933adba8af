// SPDX-License-Identifier: Apache-2.0
//
// The header to include for consistent hashing, which assigns keys to nodes.
// Start with HashRing. Link trivet::ring. The guide is
// src/manual/ring/route-keys.md.

#ifndef TRIVET_RING_H_
#define TRIVET_RING_H_

// IWYU pragma: begin_exports
#include "trivet/ring/bounded_load.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/hash_tag.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"
#include "trivet/ring/shared_ring.h"
// IWYU pragma: end_exports

#endif  // TRIVET_RING_H_
