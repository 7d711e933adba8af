// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/rows/row_resource.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/crc32c.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/loss_remedy.h"
#include "src/parts/embed/network/stamps.h"
#include "src/parts/embed/rows/repair_access.h"
#include "src/parts/embed/rows/request_keys.h"
#include "src/parts/embed/rows/row_locks.h"
#include "src/parts/embed/rows/row_rules.h"
#include "src/parts/embed/rows/row_session.h"
#include "src/parts/embed/rows/stored_markers.h"
#include "src/txn/audit/markers.h"
#include "src/txn/audit/tally.h"
#include "src/txn/peer_table.h"
#include "src/txn/vote_cause.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

using ::trivet::internal::ResourceDone;

// The longest time that a branch (this resource's part of a transaction) waits
// for a row lock. The limit is just below the default
// CoordinatorOptions::prepare_timeout, so that the branch's vote can name the
// locked row before the coordinator times out.
constexpr absl::Duration kRowWaitMax = absl::Milliseconds(4500);

// Expired idempotency keys and commit markers (the records of which
// transactions have committed) are deleted in batches of this size, so that
// other operations on the store can run in between.
constexpr int kSweepBatch = 256;

constexpr char kReplayWarning[] =
    "replay_after_repair is set, so a refused request can still commit; keep "
    "the clients shut out, and restart without that option after the replay";

absl::Status CheckRequestKey(const std::string& key) {
  return internal::CheckSize("the request key", key, 0,
                             CommitOptions::kKeyBytesMax);
}

class RowResource final : public Resource,
                          private internal::Markers,
                          private CoreUser {
 public:
  RowResource(std::shared_ptr<Core> core, std::string name, RowWork work,
              bool is_hosted)
      : CoreUser(std::move(core)),
        name_(std::move(name)),
        work_(std::move(work)),
        is_hosted_(is_hosted) {}
  ~RowResource() override { Close(); }

  absl::StatusOr<Identity> Identify(
      const std::string& /*participant*/) override {
    Identity identity;
    absl::Status status = ChangeTerm([&](Edit&, Term& term) {
      identity = {term.stored.id, term.stored.epoch};
      internal::ResourceAccess::AnnounceMarkers(&identity);
      return CheckNoDatabase(term);
    });
    if (!status.ok()) return status;
    return identity;
  }

  absl::Status Fence(const std::string& /*participant*/, Epoch epoch) override {
    const std::optional<std::vector<TxnId>> waivers = TakeWaivers(epoch);
    return BeginTerm(epoch, waivers ? &*waivers : nullptr);
  }

  // The adapter ResourceDatabase calls this method instead of Fence, so that
  // several processes can use the resource at once. Because no process calls
  // Fence, the stored epoch stays 0, and CheckEpoch accepts the calls of every
  // process.
  absl::Status JoinDatabases(const std::string& database) override {
    return ChangeTerm([&](Edit&, Term& term) {
      if (term.stored.epoch != 0) {
        return absl::FailedPreconditionError(
            "the resource " + internal::Quoted(name_) +
            " serves a Participant; use another name");
      }
      if (term.stored.database.value_or(database) != database)
        return CheckNoDatabase(term);
      term.stored.database = database;
      return absl::OkStatus();
    });
  }

  void Prepare(const TxnId& id, std::string work,
               ResourceDone<Vote> done) override {
    PrepareOnce(id, {"", std::move(work), /*stores_refusal=*/false},
                std::move(done));
  }
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   ResourceDone<Vote> done) override;

  // Under overload, the queues would otherwise fill with branches that cannot
  // commit any more. The branch is either among the journal's jobs, where it
  // will find its id in aborted_, or it waits for a row.
  void InterruptAbortedBranch(const TxnId& id) override {
    if (is_closing_) return;
    {
      const internal::MutexLock lock(&mu_);
      aborted_.insert(id);
    }
    core_->journal().Post([this, id] {
      core_->locks().CancelBranch(static_cast<const CoreUser*>(this), id);
      const internal::MutexLock lock(&mu_);
      aborted_.erase(id);
    });
  }

  void Apply(const TxnId& id, Decision decision, std::string /*work*/,
             ResourceDone<absl::Status> done) override {
    RunInTerm(
        [this, id, decision](Edit& edit, const Term& term) {
          if (is_hosted_) edit.set_urgency(Edit::kEarly);
          absl::Status status = decision == Decision::kCommit
                                    ? Commit(edit, term, id)
                                    : absl::OkStatus();
          if (status.ok())
            core_->branches().Remove(term.resource, id, decision, &edit);
          return status;
        },
        std::move(done));
  }

  void ListPrepared(
      ResourceDone<absl::StatusOr<std::vector<TxnId>>> done) override {
    if (!is_sweeping_.exchange(true)) Sweep();
    RunInTerm(
        [this](Edit&, const Term& term) -> absl::StatusOr<std::vector<TxnId>> {
          std::vector<TxnId> ids;
          for (const BranchEntry* branch :
               core_->branches().List(term.resource))
            ids.push_back(branch->id);
          return ids;
        },
        std::move(done));
  }

  void FindKey(
      std::string key,
      ResourceDone<absl::StatusOr<std::optional<std::string>>> done) override {
    RunInTerm(
        [this, request = std::move(key)](Edit& edit, const Term& term)
            -> absl::StatusOr<std::optional<std::string>> {
          if (!CheckRequestKey(request).ok()) return std::nullopt;
          if (core_->branches().HasKey(term.resource, request))
            return internal::KeyInProgress();
          auto found = RequestKeys(&edit, term.resource).Find(request);
          if (!found.has_value()) return std::nullopt;
          return std::move(found->result);
        },
        std::move(done));
  }

  void Audit(const std::string& coordinator, AuditRequest request,
             ResourceDone<absl::StatusOr<AuditResult>> done) override {
    RunInTerm(
        [this, name = coordinator, asked = std::move(request)](
            Edit& edit, const Term& term) -> absl::StatusOr<AuditResult> {
          if (!term.stored.has_markers) return internal::NotMarking();
          StoredMarkers markers = MarkersIn(edit, term);
          if (is_hosted_ && !markers.Of(name)->ReadTally().has_value())
            MeetCoordinator(name, markers);
          return internal::RunAudit(name, asked, markers.Of(name));
        },
        std::move(done));
  }

  absl::StatusOr<internal::RepairAccess> OpenForRepair(
      const std::string& participant) override {
    return MakeRepairAccess(core_, name_, participant);
  }

  std::vector<std::string> SafetyWarnings() const override {
    std::vector<std::string> warnings;
    if (!core_->keeps_refusals()) warnings.emplace_back(kReplayWarning);
    const internal::MutexLock lock(&mu_);
    if (!sweep_warning_.empty()) warnings.push_back(sweep_warning_);
    return warnings;
  }

 private:
  class Preparation;
  struct Term {
    NameId resource;
    TermEntry stored;
  };

  internal::Markers* markers() override { return this; }

  bool HasAborted(const TxnId& id) const {
    const internal::MutexLock lock(&mu_);
    return aborted_.count(id) > 0;
  }

  Term TermIn(Edit& edit) const {
    const NameId id = edit.IdOf(name_);
    return {
        id,
        edit.Read<TermEntry>(KeyOf(Table::kTerm, id)).value_or(TermEntry())};
  }

  StoredMarkers MarkersIn(Edit& edit, const Term& term) const {
    return {&edit, &core_->branches(), term.resource};
  }

  void MeetCoordinator(const std::string& coordinator, StoredMarkers& markers) {
    // This method runs at the first *audit* with `coordinator`. An audit
    // detects lost data by comparing the coordinator's count of commits with
    // this resource's count.
    //
    // In a Cluster, this node may have the name of a node that was removed
    // earlier, and the coordinator's count may include that node's commits. So
    // the resource adopts the coordinator's first count without comparing it. A
    // Cluster still detects a lost store, because the empty store that replaces
    // it has no membership list.
    if (core_->rules() != nullptr)
      return internal::Waive(TxnNumber(), markers.Of(coordinator));
    // A coordinator's name consists of its address and the id of its log. If a
    // known address appears with a new id, the coordinator's Host must have
    // lost its store. No audit can detect that loss, because the coordinator's
    // counts of commits were in the lost store. So log a warning here.
    for (const std::string& known : markers.Coordinators()) {
      if (known == coordinator ||
          internal::AddressOf(known) != internal::AddressOf(coordinator))
        continue;
      return core_->journal().Warn(
          "store_replaced",
          absl::StrCat(
              "the node of ", internal::Quoted(internal::AddressOf(known)),
              " now runs on another store, which lacks its earlier commits",
              kLossRemedy));
    }
  }

  static absl::Status CheckEpoch(const Edit& edit, const Term& term,
                                 Epoch epoch) {
    if (!edit.ok() || term.stored.epoch == epoch) return edit.status();
    return epoch == 0 ? internal::NotFenced() : internal::Deposed();
  }

  absl::Status CheckNoDatabase(const Term& term) const {
    if (!term.stored.database.has_value()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "the resource ", internal::Quoted(name_), " serves ",
        internal::ParticipantOf(*term.stored.database), "; use another name"));
  }

  // Runs `operation` unless a newer participant has fenced the resource. The
  // epoch cannot change between the check and `operation`, because both run in
  // one step on the journal's thread.
  template <typename Operation, typename Result>
  void RunInTerm(Operation operation, ResourceDone<Result> done) {
    Run(
        [this, epoch = epoch_.load(),
         run = std::move(operation)](Edit& edit) -> Result {
          const Term term = TermIn(edit);
          absl::Status status = CheckEpoch(edit, term, epoch);
          if (!status.ok()) return status;
          return run(edit, term);
        },
        std::move(done));
  }

  absl::Status ChangeTerm(
      absl::FunctionRef<absl::Status(Edit&, Term&)> change) {
    return core_->journal().Call([&](Edit& edit) {
      Term term = TermIn(edit);
      if (term.stored.id.empty()) term.stored.id = internal::UniqueId();
      absl::Status status = change(edit, term);
      edit.Write(KeyOf(Table::kTerm, term.resource), term.stored);
      return status;
    });
  }

  const char* LossRemedy() const {
    if (!is_hosted_) return nullptr;
    return core_->rules() != nullptr ? kClusterLossRemedy : kLossRemedy;
  }

  // Fences the resource at `epoch`. For `waivers`, see
  // Markers::ExpectFence. If `waivers` is null, the resource keeps no
  // commit markers.
  absl::Status BeginTerm(Epoch epoch, const std::vector<TxnId>* waivers) {
    absl::Status fenced = ChangeTerm([&](Edit& edit, Term& term) {
      const Epoch previous = std::exchange(term.stored.epoch, epoch);
      if (previous >= epoch) return internal::Deposed();
      term.stored.has_markers = waivers != nullptr;
      absl::Status status = CheckNoDatabase(term);
      if (!status.ok() || waivers == nullptr) return status;
      return MarkersIn(edit, term).FollowTerm(previous, *waivers, LossRemedy());
    });
    if (fenced.ok()) epoch_ = epoch;
    return fenced;
  }

  absl::Status Commit(Edit& edit, const Term& term, const TxnId& id) const {
    const BranchEntry* const branch = core_->branches().Find(term.resource, id);
    if (term.stored.has_markers) {
      StoredMarkers markers = MarkersIn(edit, term);
      if (branch == nullptr)
        return internal::CheckCommitted(id.number, markers.Of(id.coordinator));
      markers.Of(id.coordinator)->AddMarker(id.number);
    }
    if (branch == nullptr) return absl::OkStatus();
    core_->Commit(branch->rows, &edit);
    if (!branch->key.empty())
      RequestKeys(&edit, term.resource)
          .Add(branch->key, {branch->work, branch->result});
    return edit.status();
  }

  // Deletes one batch of expired idempotency keys and commit markers, and
  // starts another batch if more may remain.
  void Sweep() {
    RunInTerm(
        [this](Edit& edit, const Term& term) {
          const auto retention = static_cast<uint64_t>(
              absl::ToInt64Microseconds(core_->key_retention()));
          if (edit.time() <= retention) return false;
          const uint64_t cutoff = edit.time() - retention;
          edit.set_urgency(Edit::kLazy);
          const bool has_more =
              RequestKeys(&edit, term.resource)
                  .DeleteExpired(cutoff, kSweepBatch, &swept_) ||
              MarkersIn(edit, term).DeleteExpired(cutoff, kSweepBatch);
          if (!edit.ok()) swept_.clear();
          // Start the next batch without waiting for this batch's sync.
          // Otherwise new commits could add entries faster than they are
          // deleted.
          if (edit.ok() && has_more) Sweep();
          return has_more;
        },
        ResourceDone<absl::StatusOr<bool>>(
            [this](const absl::StatusOr<bool>& has_more) {
              if (!has_more.value_or(false)) is_sweeping_ = false;
              // While the store's writes are failing, add no warning about the
              // sweep. The journal already logs when writes start to fail and
              // when they work again.
              if (!core_->journal().Health().ok()) return;
              const internal::MutexLock lock(&mu_);
              sweep_warning_ = internal::SweepWarning(has_more.status());
            }));
  }

  const std::string name_;
  const RowWork work_;
  const bool is_hosted_;
  std::atomic<Epoch> epoch_{0};
  std::atomic<bool> is_sweeping_{false};
  std::string swept_;  // Only the journal's thread uses this key.
  mutable internal::Mutex mu_;
  std::string sweep_warning_ ABSL_GUARDED_BY(mu_);
  std::set<TxnId> aborted_ ABSL_GUARDED_BY(mu_);
};

// A Preparation runs one call of PrepareOnce.
class RowResource::Preparation final : public RowRequest {
 public:
  Preparation(RowResource* resource, const TxnId& id, KeyedWork request,
              ResourceDone<Vote> done)
      : resource_(*resource),
        core_(*resource->core_),
        epoch_(resource->epoch_),
        stores_refusal_(request.stores_refusal && !request.key.empty()),
        context_{id, std::move(request.key), TraceOfBranch(id)},
        work_(std::move(request.work)),
        done_(std::move(done)) {
    owner = static_cast<const CoreUser*>(resource);
    txn = &context_.id;
    deadline = core_.Now() + kRowWaitMax;
    rank.number = context_.id.number;
    rank.coordinator = internal::Crc32c(context_.id.coordinator);
    if (resource->is_hosted_) rank.stamp = TakeStamp(&context_.trace);
  }

  bool Try() override {
    Edit edit = core_.journal().Begin();
    const Term term = resource_.TermIn(edit);
    std::optional<Vote> vote = VoteWithoutWork(edit, term);
    if (!vote.has_value()) vote = RunWork(edit, term);
    has_waited_ = true;
    if (!vote.has_value()) return false;
    Answer(edit, *std::move(vote));
    return true;
  }

  void GiveUp(absl::Status why) override {
    Edit edit = core_.journal().Begin();
    Answer(edit, Vote::Conflict(std::string(why.message())));
  }

 private:
  bool KeepsKey() const {
    return !context_.key.empty() && core_.rules() == nullptr;
  }

  std::optional<Vote> VoteWithoutWork(Edit& edit, const Term& term) const {
    const TxnId& id = context_.id;
    if (const absl::Status fence = CheckEpoch(edit, term, epoch_); !fence.ok())
      return internal::VoteRetry(fence);
    if (const absl::Status size = CheckRequestKey(context_.key); !size.ok())
      return internal::VoteBecause(Vote::kTooLarge,
                                   std::string(size.message()));
    if (const BranchEntry* same = core_.branches().Find(term.resource, id))
      return Vote::Yes(same->result);
    if (resource_.HasAborted(id)) return Vote::Conflict(kAbortedMeanwhile);
    if (KeepsKey()) {
      if (std::optional<Vote> repeat = VoteOnKnownKey(edit, term))
        return repeat;
    }
    if (term.stored.has_markers &&
        internal::MayHaveCommitted(
            id.number, resource_.MarkersIn(edit, term).Of(id.coordinator)))
      return internal::VoteTooLate();
    if (resource_.work_ == nullptr) {
      return VoteOnError(edit, term,
                         absl::FailedPreconditionError(
                             internal::Quoted(resource_.name_) +
                             " has no RowWork, so it runs no branches"));
    }
    if (!context_.key.empty() && !has_waited_ && core_.Now() > deadline)
      return internal::VoteOverloaded(kRowWaitMax);
    return std::nullopt;
  }

  // Returns nullopt if the idempotency key is new.
  std::optional<Vote> VoteOnKnownKey(Edit& edit, const Term& term) const {
    if (core_.branches().HasKey(term.resource, context_.key))
      return Vote::KeyInProgress();
    RequestKeys keys(&edit, term.resource);
    if (auto first = keys.Find(context_.key))
      return internal::VoteRepeated(first->work == work_,
                                    std::move(first->result));
    if (!core_.keeps_refusals()) return std::nullopt;
    std::optional<RefusalEntry> refusal = keys.FindRefusal(context_.key);
    if (!refusal.has_value()) return std::nullopt;
    if (refusal->work != work_) return Vote::OtherWork();
    return Vote::RepeatedRefusal(std::move(refusal->reason), refusal->code);
  }

  // Returns the vote on work that has failed with `why`. If the vote is a new
  // refusal, adds the refusal to `edit` (E9).
  Vote VoteOnError(Edit& edit, const Term& term,
                   const absl::Status& why) const {
    std::string reason(why.message());
    if (IsPostponed(why) || (edit.ok() && absl::IsAborted(why)))
      return Vote::Conflict(std::move(reason));
    if (!edit.ok() || internal::IsRetriedHandlerError(why))
      return Vote::Failure(std::move(reason));
    if (core_.rules() != nullptr) core_.rules()->OnRefusal(context_.key);
    if (IsOtherWork(why)) return Vote::OtherWork();
    if (WasRefusedBefore(why))
      return Vote::RepeatedRefusal(std::move(reason), why.code());
    if (!stores_refusal_) return Vote::Refusal(std::move(reason), why.code());
    // The replay after a repair stores nothing, but its caller must still get
    // the refusal, which the participant passes on only for this vote.
    if (core_.keeps_refusals()) StoreRefusal(edit, term, why);
    return Vote::StoredRefusal(std::move(reason), why.code());
  }

  void StoreRefusal(Edit& edit, const Term& term,
                    const absl::Status& why) const {
    if (core_.rules() != nullptr)
      return core_.rules()->StoreRefusal(why, &edit);
    RequestKeys(&edit, term.resource)
        .AddRefusal(context_.key,
                    {work_, why.code(), std::string(why.message())});
  }

  // Returns nullopt if the branch must wait for a row.
  std::optional<Vote> RunWork(Edit& edit, const Term& term) {
    RowSession session(&core_, &edit, &context_, &rows);
    absl::StatusOr<std::string> result =
        session.Run([this](Rows& view) { return resource_.work_(view, work_); },
                    absl::StatusCode::kFailedPrecondition);
    if (edit.ok() && core_.locks().IsBlocked(*this)) {
      const std::string* const own =
          core_.locks().FindHeldBy(context_.id, rows);
      if (own == nullptr) return std::nullopt;
      result = absl::FailedPreconditionError(
          "two branches of this transaction use row " + internal::Quoted(*own) +
          " of one store; merge them");
    }
    session.LogException();
    if (!result.ok()) return VoteOnError(edit, term, result.status());
    if (rows.empty() && !KeepsKey()) return Vote::ReadOnly(*std::move(result));
    core_.branches().Add(term.resource,
                         {context_.id, KeepsKey() ? context_.key : "",
                          std::move(work_), *result, std::move(rows)},
                         rank, &edit);
    if (edit.ok()) added_to_ = term.resource;
    return Vote::Yes(*std::move(result));
  }

  void Answer(Edit& edit, Vote vote) {
    if (vote.obstacle == Vote::kConflict ||
        (resource_.is_hosted_ && vote.kind == Vote::kYes))
      edit.set_urgency(Edit::kEarly);
    // `durable` is a reference, because g++ 14 wrongly warns that a copy may be
    // uninitialized.
    core_.journal().End(
        edit, absl::StatusOr<Vote>(std::move(vote)),
        [core = &core_, added_to = added_to_, id = std::move(context_.id),
         done = std::move(done_)](absl::StatusOr<Vote>&& durable) mutable {
          if (durable.ok()) return std::move(done)(*std::move(durable));
          // The store has failed, so vote no instead. If the branch has already
          // been prepared, abort it.
          if (added_to.has_value()) {
            Edit undo = core->journal().Begin();
            core->branches().Remove(*added_to, id, Decision::kAbort, &undo);
            core->journal().Keep(undo);
          }
          std::move(done)(internal::VoteRetry(durable.status()));
        });
  }

  const RowResource& resource_;
  Core& core_;
  const Epoch epoch_;
  const bool stores_refusal_;
  TxnContext context_;
  std::string work_;
  ResourceDone<Vote> done_;
  bool has_waited_ = false;
  std::optional<NameId> added_to_;
};

void RowResource::PrepareOnce(const TxnId& id, KeyedWork keyed,
                              ResourceDone<Vote> done) {
  if (is_closing_) return std::move(done)(internal::VoteRetry(Closing()));
  core_->journal().Post(
      [this, request = std::make_unique<Preparation>(
                 this, id, std::move(keyed), std::move(done))]() mutable {
        core_->locks().Submit(std::move(request));
      });
}

}  // namespace

std::unique_ptr<Resource> MakeResource(std::shared_ptr<Core> core,
                                       std::string name, RowWork work,
                                       bool is_hosted) {
  return std::make_unique<RowResource>(std::move(core), std::move(name),
                                       std::move(work), is_hosted);
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
