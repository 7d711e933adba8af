-- Added to sqlite_resource_v1.sql: one refused key, with the code NOT_FOUND.
CREATE TABLE trivet_refusal (key BLOB PRIMARY KEY, work BLOB NOT NULL, code INTEGER NOT NULL, reason BLOB NOT NULL, refused INTEGER NOT NULL) WITHOUT ROWID;
CREATE INDEX trivet_refusal_by_age ON trivet_refusal (refused);
INSERT INTO trivet_format VALUES (CAST('trivet_refusal' AS BLOB), 1);
INSERT INTO trivet_refusal VALUES (CAST('order-3' AS BLOB), CAST('work 3' AS BLOB), 5, CAST('no such seat' AS BLOB), 4102444800);
