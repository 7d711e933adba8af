-- The table of reservations, a lock that was released just now, and its reserver.
CREATE UNLOGGED TABLE trivet_reservation (
  lock bytea PRIMARY KEY, lease_id bytea NOT NULL, since bigint NOT NULL, token bigint NOT NULL);
INSERT INTO trivet_lease VALUES ('job', 1700000000000000, '', '', 0, -extract(epoch FROM clock_timestamp()) * 1e6, 1);
INSERT INTO trivet_reservation VALUES ('job', 'far', 1700000000100000, 1700000000400000);
