-- The tables of a SqliteResource, format 1: one prepared branch, one committed key.
CREATE TABLE trivet_format (name BLOB PRIMARY KEY, format INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE trivet_participant (name BLOB PRIMARY KEY, id TEXT NOT NULL, epoch INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE trivet_branch (txn BLOB PRIMARY KEY, key BLOB UNIQUE, work BLOB NOT NULL, result BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE trivet_request (key BLOB PRIMARY KEY, work BLOB NOT NULL, result BLOB NOT NULL, committed INTEGER NOT NULL) WITHOUT ROWID;
CREATE INDEX trivet_request_by_age ON trivet_request (committed);
INSERT INTO trivet_format VALUES (CAST('trivet_participant' AS BLOB), 1), (CAST('trivet_branch' AS BLOB), 1), (CAST('trivet_request' AS BLOB), 1);
INSERT INTO trivet_participant VALUES (CAST('east' AS BLOB), '00112233445566778899aabbccddeeff', 7);
INSERT INTO trivet_branch VALUES (CAST('bank#1/1.2' AS BLOB), CAST('order-2' AS BLOB), CAST('work 2' AS BLOB), CAST('result 2' AS BLOB));
INSERT INTO trivet_request VALUES (CAST('order-1' AS BLOB), CAST('work 1' AS BLOB), CAST('result 1' AS BLOB), 4102444800);
