// SPDX-License-Identifier: Apache-2.0
//
// The header to include for rows that survive the loss of a node. Start with
// embed::ReplicatedRows. Link trivet::replicas. The guide is
// src/manual/data/replicated-rows.md.

#ifndef TRIVET_REPLICAS_H_
#define TRIVET_REPLICAS_H_

// IWYU pragma: begin_exports
#include "trivet/host/completion.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/polled_executor.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
// IWYU pragma: end_exports

#endif  // TRIVET_REPLICAS_H_
