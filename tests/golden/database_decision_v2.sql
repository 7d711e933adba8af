CREATE TABLE trivet_decision (
  txn TEXT PRIMARY KEY, parts TEXT, finished INTEGER) WITHOUT ROWID;
CREATE TABLE trivet_identity (id TEXT NOT NULL, settled INTEGER NOT NULL);
INSERT INTO trivet_identity VALUES ('00ff', 3);
INSERT INTO trivet_decision VALUES
  ('sqlite.00ff-4d2.6553f100.1f4#0a1b/0.1', '1 resource.files=waXQncyBtaW5l', NULL),
  ('sqlite.00ff-4d2.6553f100.1f4#0a1b/0.2', '1 resource.files=wa2VwdA', 9223372036854775807);
