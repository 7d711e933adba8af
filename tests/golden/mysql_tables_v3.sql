-- What format 3 adds to mysql_tables_v2.sql: the branch row without an xid, with
-- the time from which no older release has expired a row.
INSERT INTO trivet_branch VALUES ('', '', 1790000000000000);
