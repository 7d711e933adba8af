-- SPDX-License-Identifier: Apache-2.0
-- trivet's tables on MySQL and MariaDB. Run this file in the URL's database.
CREATE TABLE trivet_primary (name VARBINARY(8) PRIMARY KEY, generation BIGINT NOT NULL,
  server_id BIGINT NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
-- For locks:
CREATE TABLE trivet_lease (name VARBINARY(512) PRIMARY KEY, token BIGINT NOT NULL, lease_id VARBINARY(512) NOT NULL,
  owner VARBINARY(512) NOT NULL, expires BIGINT NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
-- For registers, and the second also for transactions:
CREATE TABLE trivet_register (name VARBINARY(2048) PRIMARY KEY, version BIGINT NOT NULL,
  value MEDIUMBLOB NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
CREATE TABLE trivet_sync (name VARBINARY(8) PRIMARY KEY, writes BIGINT NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
-- For transactions:
CREATE TABLE trivet_identity (name VARBINARY(8) PRIMARY KEY, id VARBINARY(32) NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
CREATE TABLE trivet_decision (txn VARBINARY(512) PRIMARY KEY, parts MEDIUMBLOB, finished BIGINT,
  settled BIGINT NOT NULL DEFAULT 0, KEY (finished)) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
CREATE TABLE trivet_branch (xid VARBINARY(64) PRIMARY KEY, txn VARBINARY(512) NOT NULL UNIQUE,
  prepared BIGINT NOT NULL, INDEX (prepared)) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
