// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/operator/cluster_view.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// Collects the results of `count` concurrent requests, from any thread. Each
// request calls End once, and so does the code that starts the requests. The
// last call of End calls `done`.
struct Gathering {
  Gathering(size_t count,
            absl::AnyInvocable<void(ClusterStore::Values) &&> then)
      : values(count), done(std::move(then)), left(count + 1) {}
  void End() {
    if (--left == 0) std::move(done)(std::move(values));
  }

  ClusterStore::Values values;
  absl::AnyInvocable<void(ClusterStore::Values) &&> done;
  std::atomic<size_t> left;  // Pending requests, plus one for the caller.
};

template <typename Value>
Value ValueOrDefault(const absl::StatusOr<VersionedValue>& stored,
                     absl::StatusOr<Value> (*decode)(const VersionedValue&),
                     absl::Status* error) {
  error->Update(stored.status());
  absl::StatusOr<Value> value = decode(stored.value_or(VersionedValue()));
  if (value.ok()) return *std::move(value);
  if (!absl::IsDataLoss(value.status())) error->Update(value.status());
  return {};
}

absl::Status CheckTrusted(const ClusterView& view) {
  if (view.head.alarm != 0)
    return absl::DataLossError(AlarmText(view.head.cause));
  if (!view.table.ok()) return view.table.status();
  for (const auto& [id, node] : view.nodes) {
    if (node.floor <= view.table->clock) continue;  // S34
    return absl::DataLossError(WithRunbook(
        runbook::kShardTableLost,
        absl::StrCat(
            WentBackText("epoch", node.floor, view.table->clock),
            ", as the floor of ", Quoted(id),
            " shows; start all nodes, and run `trivet shards recover URL`")));
  }
  return absl::OkStatus();
}

}  // namespace

const NodeView& ClusterView::Node(const std::string& id) const {
  static const NodeView* const unknown = new NodeView();
  const auto found = nodes.find(id);
  return found != nodes.end() ? found->second : *unknown;
}

const NodeAnswer* ClusterView::AnswerOf(const ShardMember& member) const {
  const NodeAnswer& answer = Node(member.id).answer;
  return member.session != 0 && IsSessionOf(answer.process, member.session)
             ? &answer
             : nullptr;
}

void ClusterStore::ReadAll(const std::vector<std::string>& keys,
                           absl::AnyInvocable<void(Values) &&> done) const {
  const auto all = std::make_shared<Gathering>(keys.size(), std::move(done));
  for (size_t i = 0; i < keys.size(); ++i) {
    store->Get(keys[i], [all, i](absl::StatusOr<VersionedValue> stored) {
      all->values[i] = std::move(stored);
      all->End();
    });
  }
  all->End();
}

void ClusterStore::WriteAll(std::vector<RegisterWrite> writes,
                            Done done) const {
  const auto all = std::make_shared<Gathering>(
      writes.size(), [done = std::move(done)](const Values& values) mutable {
        absl::Status status;
        for (const auto& value : values) status.Update(value.status());
        std::move(done)(std::move(status));
      });
  for (size_t i = 0; i < writes.size(); ++i) {
    store->CompareAndSet(
        writes[i].key, writes[i].expected, std::move(writes[i].value),
        [all, i, key = writes[i].key](const absl::StatusOr<uint64_t>& version) {
          absl::Status status = version.status();
          if (absl::IsAborted(status)) {
            status = absl::AbortedError(
                "it has changed meanwhile; look at the status, and try again");
          }
          all->values[i] = VersionedValue();
          if (!status.ok()) all->values[i] = OfRegister(key, status);
          all->End();
        });
  }
  all->End();
}

void ClusterStore::ReadTable(ViewDone done) const {
  ReadAll({name, HeadKey(name)},
          [table = name, done = std::move(done)](Values values) mutable {
            if (!values[0].ok())
              return std::move(done)(OfTable(table, values[0].status()));
            absl::StatusOr<ClusterHead> head =
                values[1].ok() ? DecodeHead(*values[1]) : values[1].status();
            if (!head.ok())
              return std::move(done)(OfRegister(HeadKey(table), head.status()));
            ClusterView view = {*std::move(head),
                                values[1]->version,
                                DecodeShardTable(*values[0]),
                                values[0]->version,
                                {}};
            if (absl::IsUnimplemented(view.table.status()))
              return std::move(done)(OfTable(table, view.table.status()));
            if (view.version == 0 && view.head_version != 0)
              view.table = MissingTableError();
            std::move(done)(std::move(view));
          });
}

void ClusterStore::ReadNodes(ClusterView view, const Ids& ids,
                             ViewDone done) const {
  std::vector<std::string> missing;
  std::vector<std::string> keys;
  for (const std::string& id : ids) {
    if (view.nodes.count(id) > 0) continue;
    missing.push_back(id);
    keys.insert(keys.end(),
                {DiskCounterKey(name, id), AnswerKey(name, id),
                 FloorKey(name, view.head.era, id), StatusKey(name, id)});
  }
  ReadAll(keys, [view = std::move(view), missing,
                 done = std::move(done)](const Values& values) mutable {
    for (size_t i = 0; i < missing.size(); ++i) {
      absl::Status error;
      view.nodes[missing[i]] = {
          ValueOrDefault(values[4 * i], DecodeDiskCounter, &error),
          values[4 * i].value_or(VersionedValue()).version,
          ValueOrDefault(values[4 * i + 1], DecodeAnswer, &error),
          ValueOrDefault(values[4 * i + 2], DecodeFloor, &error).clock,
          DecodeStatus(values[4 * i + 3].value_or(VersionedValue()))
              .value_or(NodeStatus()),
          values[4 * i + 3].value_or(VersionedValue()).version};
      if (!error.ok()) {
        return std::move(done)(WithContext(
            "a register of " + Quoted(missing[i]), Unmarked(error)));
      }
    }
    std::move(done)(std::move(view));
  });
}

void ClusterStore::ReadTrusted(std::function<Ids(const ClusterView&)> choose,
                               ViewDone done) const {
  // Read the table a second time, after the nodes' floors. A node can save a
  // newer table between the first read and the read of its floor, and the first
  // table would then wrongly look outdated.
  auto judge = [self = *this, done = std::move(done)](
                   absl::StatusOr<ClusterView> first) mutable {
    if (!first.ok()) return std::move(done)(first.status());
    self.ReadTable(
        [table = self.name, nodes = std::move(first->nodes),
         done = std::move(done)](absl::StatusOr<ClusterView> view) mutable {
          if (!view.ok()) return std::move(done)(view.status());
          view->nodes = std::move(nodes);
          if (const absl::Status status = CheckTrusted(*view); !status.ok())
            return std::move(done)(OfTable(table, status));
          std::move(done)(std::move(view));
        });
  };
  ReadTable(
      [self = *this, choose = std::move(choose),
       judge = std::move(judge)](absl::StatusOr<ClusterView> view) mutable {
        if (!view.ok() || !view->table.ok()) return judge(std::move(view));
        const Ids ids = choose(*view);
        self.ReadNodes(*std::move(view), ids, std::move(judge));
      });
}

ClusterStore::Ids MembersOf(const ShardTable& table) {
  ClusterStore::Ids ids;
  for (const ShardMember& member : table.members) ids.insert(member.id);
  return ids;
}

absl::Status UnknownNodeError(const ShardTable& table, const std::string& id) {
  const ClusterStore::Ids ids = MembersOf(table);
  return absl::NotFoundError(absl::StrCat("the table has no node ", Quoted(id),
                                          "; its nodes are ",
                                          NodesText({ids.begin(), ids.end()})));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
