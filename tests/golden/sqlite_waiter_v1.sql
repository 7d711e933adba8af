-- A lock database as trivet 0.1.0 left it.
CREATE TABLE trivet_format (name BLOB PRIMARY KEY, format INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE trivet_lease (lock BLOB PRIMARY KEY, token INTEGER NOT NULL, version INTEGER NOT NULL, lease_id BLOB NOT NULL, owner BLOB NOT NULL, ttl INTEGER NOT NULL, until INTEGER NOT NULL, clock BLOB NOT NULL) WITHOUT ROWID;
INSERT INTO trivet_format VALUES (CAST('trivet_lease' AS BLOB), 1);
INSERT INTO trivet_lease VALUES (CAST('job' AS BLOB), 41, 82, x'', x'', 0, 0, x'');
-- Added since: the queue, here with a waiter from before a restart.
CREATE TABLE trivet_waiter (lock BLOB, place INTEGER, lease_id BLOB NOT NULL, slot INTEGER NOT NULL, clock BLOB NOT NULL, until INTEGER NOT NULL, turn_until INTEGER NOT NULL, PRIMARY KEY (lock, place), UNIQUE (lock, lease_id)) WITHOUT ROWID;
INSERT INTO trivet_format VALUES (CAST('trivet_waiter' AS BLOB), 1);
INSERT INTO trivet_waiter VALUES (CAST('job' AS BLOB), 1, CAST('gone' AS BLOB), 4294967296, CAST('boot 0' AS BLOB), 9000000000000000, 0);
