# SPDX-License-Identifier: Apache-2.0
# The manual as a site. Build it with: sh cmake/dev.sh docs
site_name: trivet
docs_dir: ../../src/manual
site_dir: ../../build/docs
use_directory_urls: false
hooks:
  - links.py
  - navigation.py
  - search.py
plugins:
  - search:
      separator: '\W+'
theme:
  name: material
  font: false
  palette:
    - scheme: default
      media: "(prefers-color-scheme: light)"
    - scheme: slate
      media: "(prefers-color-scheme: dark)"
extra_css:
  - site.css
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
nav:
  - Contents: README.md
  - First steps:
      - start/install.md
      - start/first-lock.md
      - start/first-ring.md
      - start/first-transaction.md
      - start/first-request.md
  - Examples: examples/README.md
  - Concepts:
      - concepts/guarantees.md
      - concepts/leases-and-fencing-tokens.md
      - concepts/two-phase-commit.md
      - concepts/shards.md
      - concepts/errors.md
  - Ring:
      - ring/route-keys.md
      - ring/move-data.md
      - ring/match-other-programs.md
  - Locks:
      - locks/take-a-lock.md
      - locks/elect-a-leader.md
      - locks/cron-jobs.md
      - locks/semaphores.md
      - locks/coroutines.md
  - Transactions:
      - transactions/across-databases.md
      - transactions/outside-api.md
      - transactions/across-services.md
      - transactions/over-grpc.md
  - Your own data:
      - data/cluster.md
      - data/rebalancing.md
      - data/replicated-rows.md
      - data/operate-replicas.md
      - data/rocksdb.md
      - data/backups.md
  - Stores:
      - stores/choose.md
      - stores/managed-services.md
      - stores/postgres.md
      - stores/mysql.md
      - stores/redis.md
      - stores/etcd.md
      - stores/zookeeper.md
      - stores/kubernetes.md
      - stores/s3.md
      - stores/sqlite.md
  - Operate:
      - operate/troubleshooting.md
      - operate/logging.md
      - operate/containers.md
      - operate/stuck-transactions.md
      - operate/lost-data.md
      - operate/upgrading.md
  - Runbooks:
      - runbooks/index.md
      - runbooks/lock-stuck.md
      - runbooks/lock-store-down.md
      - runbooks/lock-store-lost.md
      - runbooks/job-skipped.md
      - runbooks/database-branch-stuck.md
      - runbooks/database-fail-over.md
      - runbooks/database-lost.md
      - runbooks/commit-point-lost.md
      - runbooks/request-stuck.md
      - runbooks/coordinator-log-lost.md
      - runbooks/coordinator-log-restored.md
      - runbooks/participant-data-lost.md
      - runbooks/role-moved.md
      - runbooks/participant-gone.md
      - runbooks/own-server-disk-lost.md
      - runbooks/own-server-repair-by-hand.md
      - runbooks/shard-node-down.md
      - runbooks/shard-table-lost.md
      - runbooks/shard-last-copy-lost.md
      - runbooks/rocksdb-damaged.md
  - Extend:
      - extend/own-adapters.md
      - extend/host-interfaces.md
      - extend/own-resource.md
      - extend/testkit.md
      - extend/host.md
      - extend/shard-node.md
  - Reference:
      - reference/urls.md
      - reference/components.md
      - reference/tool.md
      - reference/threads.md
      - reference/glossary.md
  - Changelog: CHANGELOG.md
