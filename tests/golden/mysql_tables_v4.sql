-- What format 4 adds to mysql_tables_v3.sql: the server record, here of the
-- semi-synchronous primary with the server_id 1. Its last grace period began in 2100,
-- as if that server's clock had been ahead.
REPLACE INTO trivet_lease VALUES ('', 0, '1', 'sync', -4102444800000000);
