# SPDX-License-Identifier: Apache-2.0
# For `promtool test rules`. Each rule fires for the series "bad", and for no other.
rule_files:
  - ../../src/manual/operate/alerts.yml
tests:
  - interval: 1m
    input_series:
      - {series: 'trivet_lock_losses_total{name="bad"}', values: 0+1x20}
      - {series: 'trivet_lock_losses_total{name="good"}', values: 5+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetLockLost
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: A lease was lost, or its work was stopped. Check the store.
              runbook: runbooks/lock-store-down.md
  - interval: 1m
    input_series:
      - {series: 'trivet_lock_failed_renewals_total{name="bad"}', values: 0+1x20}
      - {series: 'trivet_lock_failed_renewals_total{name="good"}', values: 5+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetLockRenewalsFail
        exp_alerts:
          - exp_labels: {name: bad, severity: warning}
            exp_annotations:
              summary: Renewals fail, so a lease may be lost next.
              runbook: runbooks/lock-store-down.md
  - interval: 1m
    input_series:
      - {series: 'trivet_lock_failed_attempts_total{name="bad"}', values: 0+1x20}
      - {series: 'trivet_lock_failed_attempts_total{name="good"}', values: 5+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetLockStoreFails
        exp_alerts:
          - exp_labels: {name: bad, severity: warning}
            exp_annotations:
              summary: Locks cannot be taken. The process's log has the store's error.
              runbook: runbooks/lock-store-down.md
  - interval: 1m
    input_series:
      - {series: 'trivet_shards_cluster_waiting{name="bad"}', values: 1+0x20}
      - {series: 'trivet_shards_cluster_waiting{name="good"}', values: 0+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetShardsWaiting
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: Shards have copies only on dead nodes. Run trivet shards status.
              runbook: runbooks/shard-last-copy-lost.md
  - interval: 1m
    input_series:
      - {series: 'trivet_shards_safety_warnings{name="bad"}', values: 1+0x20}
      - {series: 'trivet_shards_safety_warnings{name="good"}', values: 0+0x20}
      - {series: 'trivet_shards_safety_warnings{name="brief"}', values: 0+0x9 1 0+0x9}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetShardsUnsafe
        exp_alerts:
          - exp_labels: {name: bad, severity: warning}
            exp_annotations:
              summary: A node has an unsafe setting. Run trivet shards status.
              runbook: data/operate-replicas.md#watch
  - interval: 1m
    input_series:
      - {series: 'trivet_shards_cluster_short_of_copies{name="bad"}', values: 1+0x20}
      - {series: 'trivet_shards_cluster_short_of_copies{name="good"}', values: 0+0x20}
      - {series: 'trivet_shards_cluster_short_of_copies{name="brief"}', values: 0+0x9 1 0+0x9}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetShardsShortOfCopies
        exp_alerts:
          - exp_labels: {name: bad, severity: warning}
            exp_annotations:
              summary: Shards have too few live copies.
              runbook: runbooks/shard-node-down.md
  - interval: 1m
    input_series:
      - {series: 'trivet_shards_cluster_crowded{name="bad"}', values: 1+0x20}
      - {series: 'trivet_shards_cluster_crowded{name="good"}', values: 0+0x20}
      - {series: 'trivet_shards_cluster_crowded{name="brief"}', values: 0+0x9 1 0+0x9}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetShardsCrowded
        exp_alerts:
          - exp_labels: {name: bad, severity: warning}
            exp_annotations:
              summary: Shards could be spread over more zones.
              runbook: data/operate-replicas.md#spread-over-zones
  - interval: 1m
    input_series:
      - {series: 'trivet_shards_read_only{name="bad"}', values: 1+0x20}
      - {series: 'trivet_shards_read_only{name="good"}', values: 0+0x20}
      - {series: 'trivet_shards_read_only{name="brief"}', values: 0+0x9 1 0+0x9}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetShardsReadOnly
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: Shards refuse writes, because they have fewer than min_copies.
              runbook: runbooks/shard-node-down.md
  - interval: 1m
    input_series:
      - {series: 'trivet_shards_host_errors{name="bad"}', values: 1+0x20}
      - {series: 'trivet_shards_host_errors{name="good"}', values: 0+0x20}
      - {series: 'trivet_shards_host_errors{name="brief"}', values: 0+0x9 1 0+0x9}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetShardsHostErrors
        exp_alerts:
          - exp_labels: {name: bad, severity: warning}
            exp_annotations:
              summary: A call of the ShardHost fails or hangs.
              runbook: data/operate-replicas.md#a-sick-node
  - interval: 1m
    input_series:
      - {series: 'trivet_shards_healthy{name="bad"}', values: 0+0x20}
      - {series: 'trivet_shards_healthy{name="good"}', values: 1+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetShardsUnhealthy
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: A node does not serve. Its Health() has the cause, such as an alarm about the table.
              runbook: runbooks/index.md#shards
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_healthy{name="bad"}', values: 0+0x20}
      - {series: 'trivet_txn_healthy{name="good"}', values: 1+0x20}
      - {series: 'trivet_txn_healthy{name="standby"}', values: 0+0x20}
      - {series: 'trivet_txn_standby{name="standby"}', values: 1+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnUnhealthy
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: A role neither serves nor stands by. Its Health() has the cause.
              runbook: runbooks/index.md
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_stuck{name="bad"}', values: 1+0x20}
      - {series: 'trivet_txn_stuck{name="good"}', values: 0+0x20}
      - {series: 'trivet_txn_stuck{name="brief"}', values: 0+0x9 1 0+0x9}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnStuck
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: Recovery cannot finish a transaction. Run trivet txn list.
              runbook: runbooks/database-branch-stuck.md
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_lost{name="bad"}', values: 1+0x20}
      - {series: 'trivet_txn_lost{name="good"}', values: 0+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnLost
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: A committed branch is gone. Repair the data.
              runbook: runbooks/database-fail-over.md
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_mixed{name="bad"}', values: 1+0x20}
      - {series: 'trivet_txn_mixed{name="good"}', values: 0+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnMixed
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: A branch has ended against its decision. Repair the data.
              runbook: runbooks/index.md
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_warnings{name="bad"}', values: 1+0x20}
      - {series: 'trivet_txn_warnings{name="good"}', values: 0+0x20}
      - {series: 'trivet_txn_warnings{name="brief"}', values: 0+0x9 1 0+0x9}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnWarnings
        exp_alerts:
          - exp_labels: {name: bad, severity: warning}
            exp_annotations:
              summary: A role has warnings. Its Status() has the texts.
              runbook: operate/logging.md#events
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_oldest_in_doubt_seconds{name="bad"}', values: 61+0x20}
      - {series: 'trivet_txn_oldest_in_doubt_seconds{name="good"}', values: 5+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnInDoubt
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: A branch keeps its locks and lacks its decision. Start its coordinator.
              runbook: runbooks/request-stuck.md
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_oldest_unapplied_seconds{name="bad"}', values: 61+0x20}
      - {series: 'trivet_txn_oldest_unapplied_seconds{name="good"}', values: 5+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnUnapplied
        exp_alerts:
          - exp_labels: {name: bad, severity: critical}
            exp_annotations:
              summary: A decided branch is not applied. Repair its resource.
              runbook: runbooks/request-stuck.md
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_oldest_unacknowledged_seconds{name="bad"}', values: 61+0x20}
      - {series: 'trivet_txn_oldest_unacknowledged_seconds{name="good"}', values: 5+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnUnacknowledged
        exp_alerts:
          - exp_labels: {name: bad, severity: warning}
            exp_annotations:
              summary: A participant has not answered a commit. Start it.
              runbook: runbooks/request-stuck.md
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_certificate_expiry_timestamp_seconds{name="bad"}', values: 86400+0x20}
      - {series: 'trivet_txn_certificate_expiry_timestamp_seconds{name="good"}', values: 9000000+0x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnCertificateExpires
        exp_alerts:
          - exp_labels: {name: bad, severity: warning}
            exp_annotations:
              summary: A certificate expires within 14 days. Replace its files.
              runbook: transactions/over-grpc.md#certificates
  - interval: 1m
    input_series:
      - {series: 'trivet_txn_requests_total{name="bad",ending="overloaded"}', values: 0+60x20}
      - {series: 'trivet_txn_requests_total{name="good",ending="refused"}', values: 0+60x20}
      - {series: 'trivet_txn_requests_total{name="rare",ending="unanswered"}', values: 0+1x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: TrivetTxnRequestsFail
        exp_alerts:
          - exp_labels: {name: bad, ending: overloaded, severity: warning}
            exp_annotations:
              summary: Requests are rejected because of overload, or time out. Their errors name the cause.
              runbook: transactions/across-services.md#under-load
