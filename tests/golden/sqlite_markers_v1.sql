-- Added to the tables of sqlite_resource_v1.sql. The finding has the statement
-- that 12 commits are acknowledged and 3.2 is not; the data has 10, and lacks 3.2.
CREATE TABLE trivet_marker (participant TEXT, coordinator TEXT, epoch INTEGER, sequence INTEGER, committed INTEGER NOT NULL, PRIMARY KEY (participant, coordinator, epoch, sequence)) WITHOUT ROWID;
CREATE TABLE trivet_tally (participant TEXT, coordinator TEXT, horizon_epoch INTEGER NOT NULL, horizon_sequence INTEGER NOT NULL, commits INTEGER, origin_epoch INTEGER NOT NULL, origin_sequence INTEGER NOT NULL, finding BLOB NOT NULL, PRIMARY KEY (participant, coordinator)) WITHOUT ROWID;
CREATE TABLE trivet_term (participant TEXT PRIMARY KEY, epoch INTEGER NOT NULL, clock INTEGER) WITHOUT ROWID;
INSERT INTO trivet_format VALUES (CAST('trivet_marker' AS BLOB), 1), (CAST('trivet_tally' AS BLOB), 1), (CAST('trivet_term' AS BLOB), 1);
INSERT INTO trivet_marker VALUES ('east', 'bank#1', 3, 1, 1790000000);
INSERT INTO trivet_tally VALUES ('east', 'bank#1', 3, 1, 9, 0, 1, x'010302000100010309000103020c');
INSERT INTO trivet_term VALUES ('east', 7, 1790000000);
