-- Added to the tables of sqlite_resource_v1.sql: the time of its prepared branch.
CREATE TABLE trivet_branch_time (txn BLOB PRIMARY KEY, prepared INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO trivet_format VALUES (CAST('trivet_branch_time' AS BLOB), 1);
INSERT INTO trivet_branch_time SELECT txn, 1790000000 FROM trivet_branch;
