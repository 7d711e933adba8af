// SPDX-License-Identifier: Apache-2.0
//
// The header to include for spreading your own server's rows over several
// nodes, with transactions and locks across them. Start with embed::Cluster.
// Link trivet::cluster. The guide is src/manual/data/cluster.md.

#ifndef TRIVET_CLUSTER_H_
#define TRIVET_CLUSTER_H_

// IWYU pragma: begin_exports
#include "trivet/embed.h"
#include "trivet/host/completion.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/cluster/repair_cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/ring/placement.h"
// IWYU pragma: end_exports

#endif  // TRIVET_CLUSTER_H_
