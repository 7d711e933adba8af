-- What format 2 adds to mysql_tables_v1.sql: the record of the primary, and the
-- floor for the tokens of deleted lock rows.
CREATE TABLE trivet_primary (name VARBINARY(8) PRIMARY KEY, generation BIGINT NOT NULL, server_id BIGINT NOT NULL) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;
INSERT INTO trivet_primary VALUES ('primary', 4102444800000000, 1);
INSERT INTO trivet_lease VALUES ('', 4102444800000000, '', '', 0);
