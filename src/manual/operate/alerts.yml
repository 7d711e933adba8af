# SPDX-License-Identifier: Apache-2.0
# Prometheus rules for the metrics of trivet::prometheus; see logging.md.
# Each `runbook` is a page of trivet's manual, below src/manual.
groups:
  - name: trivet
    rules:
      - alert: TrivetLockLost
        expr: increase(trivet_lock_losses_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: A lease was lost, or its work was stopped. Check the store.
          runbook: runbooks/lock-store-down.md
      - alert: TrivetLockRenewalsFail
        expr: increase(trivet_lock_failed_renewals_total[10m]) > 2
        labels: {severity: warning}
        annotations:
          summary: Renewals fail, so a lease may be lost next.
          runbook: runbooks/lock-store-down.md
      - alert: TrivetLockStoreFails
        expr: increase(trivet_lock_failed_attempts_total[2m]) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Locks cannot be taken. The process's log has the store's error.
          runbook: runbooks/lock-store-down.md
      - alert: TrivetShardsWaiting
        expr: trivet_shards_cluster_waiting > 0
        labels: {severity: critical}
        annotations:
          summary: Shards have copies only on dead nodes. Run trivet shards status.
          runbook: runbooks/shard-last-copy-lost.md
      - alert: TrivetShardsUnsafe
        expr: trivet_shards_safety_warnings > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node has an unsafe setting. Run trivet shards status.
          runbook: data/operate-replicas.md#watch
      - alert: TrivetShardsShortOfCopies
        expr: trivet_shards_cluster_short_of_copies > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Shards have too few live copies.
          runbook: runbooks/shard-node-down.md
      - alert: TrivetShardsCrowded
        expr: trivet_shards_cluster_crowded > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Shards could be spread over more zones.
          runbook: data/operate-replicas.md#spread-over-zones
      - alert: TrivetShardsReadOnly
        expr: trivet_shards_read_only > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Shards refuse writes, because they have fewer than min_copies.
          runbook: runbooks/shard-node-down.md
      - alert: TrivetShardsHostErrors
        expr: trivet_shards_host_errors > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A call of the ShardHost fails or hangs.
          runbook: data/operate-replicas.md#a-sick-node
      - alert: TrivetShardsUnhealthy
        expr: trivet_shards_healthy == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A node does not serve. Its Health() has the cause, such as an alarm about the table.
          runbook: runbooks/index.md#shards
      - alert: TrivetTxnUnhealthy
        expr: trivet_txn_healthy == 0 unless trivet_txn_standby == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A role neither serves nor stands by. Its Health() has the cause.
          runbook: runbooks/index.md
      - alert: TrivetTxnStuck
        expr: trivet_txn_stuck > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Recovery cannot finish a transaction. Run trivet txn list.
          runbook: runbooks/database-branch-stuck.md
      - alert: TrivetTxnLost
        expr: trivet_txn_lost > 0
        labels: {severity: critical}
        annotations:
          summary: A committed branch is gone. Repair the data.
          runbook: runbooks/database-fail-over.md
      - alert: TrivetTxnMixed
        expr: trivet_txn_mixed > 0
        labels: {severity: critical}
        annotations:
          summary: A branch has ended against its decision. Repair the data.
          runbook: runbooks/index.md
      - alert: TrivetTxnWarnings
        expr: trivet_txn_warnings > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A role has warnings. Its Status() has the texts.
          runbook: operate/logging.md#events
      - alert: TrivetTxnRequestsFail
        expr: rate(trivet_txn_requests_total{ending=~"overloaded|unanswered"}[5m]) > 0.1
        labels: {severity: warning}
        annotations:
          summary: Requests are rejected because of overload, or time out. Their errors name the cause.
          runbook: transactions/across-services.md#under-load

      - alert: TrivetTxnInDoubt
        expr: trivet_txn_oldest_in_doubt_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: A branch keeps its locks and lacks its decision. Start its coordinator.
          runbook: runbooks/request-stuck.md
      - alert: TrivetTxnUnapplied
        expr: trivet_txn_oldest_unapplied_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: A decided branch is not applied. Repair its resource.
          runbook: runbooks/request-stuck.md
      - alert: TrivetTxnUnacknowledged
        expr: trivet_txn_oldest_unacknowledged_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: A participant has not answered a commit. Start it.
          runbook: runbooks/request-stuck.md
      - alert: TrivetTxnCertificateExpires
        expr: trivet_txn_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: A certificate expires within 14 days. Replace its files.
          runbook: transactions/over-grpc.md#certificates
