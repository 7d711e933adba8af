-- trivet's tables in MySQL and MariaDB, format 1, in a database named shop: a
-- lease, a register, a fence, and a prepared branch with its decision.
CREATE TABLE trivet_lease (name VARBINARY(512) PRIMARY KEY, token BIGINT NOT NULL, lease_id VARBINARY(512) NOT NULL, owner VARBINARY(512) NOT NULL, expires BIGINT NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
CREATE TABLE trivet_register (name VARBINARY(2048) PRIMARY KEY, version BIGINT NOT NULL, value MEDIUMBLOB NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
CREATE TABLE trivet_sync (name VARBINARY(8) PRIMARY KEY, writes BIGINT NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
CREATE TABLE trivet_identity (name VARBINARY(8) PRIMARY KEY, id VARBINARY(32) NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
CREATE TABLE trivet_decision (txn VARBINARY(512) PRIMARY KEY, parts MEDIUMBLOB, finished BIGINT, settled BIGINT NOT NULL DEFAULT 0) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
CREATE TABLE trivet_branch (xid VARBINARY(64) PRIMARY KEY, txn VARBINARY(512) NOT NULL UNIQUE, prepared BIGINT NOT NULL, INDEX (prepared)) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
CREATE TABLE trivet_fence (resource VARBINARY(2048) PRIMARY KEY, generation BIGINT UNSIGNED NOT NULL, token BIGINT UNSIGNED NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
INSERT INTO trivet_lease VALUES ('job', 42, 'lease-1', 'host', 4102444800000000);
INSERT INTO trivet_register VALUES ('key', 7, 'value');
INSERT INTO trivet_fence VALUES ('report', 3, 42);
INSERT INTO trivet_identity VALUES ('id', '00112233445566778899aabbccddeeff');
INSERT INTO trivet_decision (txn, parts) VALUES ('mysql.00112233445566778899aabbccddeeff.b7af0651#process/0.1', '1 mysql.00112233445566778899aabbccddeeff.b7af0651=0123456789abcdef0123456789abcdef.1798286400000000');
XA START '0123456789abcdef0123456789abcdef', 'mysql.00112233445566778899aabbccddeeff.b7af0651';
INSERT INTO trivet_branch VALUES ('0123456789abcdef0123456789abcdef', 'mysql.00112233445566778899aabbccddeeff.b7af0651#process/0.1', 1798286400000000);
INSERT INTO trivet_register VALUES ('in the branch', 8, 'committed');
XA END '0123456789abcdef0123456789abcdef', 'mysql.00112233445566778899aabbccddeeff.b7af0651';
XA PREPARE '0123456789abcdef0123456789abcdef', 'mysql.00112233445566778899aabbccddeeff.b7af0651'
