# SPDX-License-Identifier: Apache-2.0
# Prometheus rules for the metrics of trivet::prometheus; see metrics.md.
groups:
  - name: trivet
    rules:
      - alert: TrivetLockLost
        expr: increase(trivet_lock_losses_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: A lease was lost, or its work was stopped. Check the store.
      - alert: TrivetLockRenewalsFail
        expr: increase(trivet_lock_failed_renewals_total[10m]) > 2
        labels: {severity: warning}
        annotations:
          summary: Renewals fail, so a lease may be lost next.
      - alert: TrivetLockStoreFails
        expr: increase(trivet_lock_failed_attempts_total[2m]) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Locks cannot be taken. The process's log has the store's error.
      - alert: TrivetShardsWaiting
        expr: trivet_shards_cluster_waiting > 0
        labels: {severity: critical}
        annotations:
          summary: Shards have copies only on dead nodes. Run trivet shards status.
      - alert: TrivetShardsUnsafe
        expr: trivet_shards_safety_warnings > 0
        labels: {severity: warning}
        annotations:
          summary: A node has an unsafe setting. Run trivet shards status.
      - alert: TrivetShardsShortOfCopies
        expr: trivet_shards_cluster_short_of_copies > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Shards have too few live copies.
      - alert: TrivetShardsCrowded
        expr: trivet_shards_cluster_crowded > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Shards could be spread over more zones.
      - alert: TrivetShardsReadOnly
        expr: trivet_shards_read_only > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Shards refuse writes, because they have fewer than min_copies.
      - alert: TrivetShardsHostErrors
        expr: trivet_shards_host_errors > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A call of the ShardHost fails or hangs.
      - alert: TrivetShardsUnhealthy
        expr: trivet_shards_healthy == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A node does not serve. Its Health() has the cause, such as an alarm about the table.
      - alert: TrivetTxnUnhealthy
        expr: trivet_txn_healthy == 0 unless trivet_txn_standby == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A role neither serves nor stands by. Its Health() has the cause.
      - alert: TrivetTxnStuck
        expr: trivet_txn_stuck > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Recovery cannot finish a transaction. Run trivet txn list.
      - alert: TrivetTxnLost
        expr: trivet_txn_lost > 0
        labels: {severity: critical}
        annotations:
          summary: A committed branch is gone. Repair the data.
      - alert: TrivetTxnMixed
        expr: trivet_txn_mixed > 0
        labels: {severity: critical}
        annotations:
          summary: A branch has ended against its decision. Repair the data.
      - alert: TrivetTxnWarnings
        expr: trivet_txn_warnings > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A role has warnings. Its Status() has the texts.
      - alert: TrivetTxnInDoubt
        expr: trivet_txn_oldest_in_doubt_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: A branch keeps its locks and lacks its decision. Start its coordinator.
      - alert: TrivetTxnUnapplied
        expr: trivet_txn_oldest_unapplied_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: A decided branch is not applied. Repair its resource.
      - alert: TrivetTxnUnacknowledged
        expr: trivet_txn_oldest_unacknowledged_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: A participant has not answered a commit. Start it.
      - alert: TrivetTxnCertificateExpires
        expr: trivet_txn_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: A certificate expires within 14 days. Replace its files.
