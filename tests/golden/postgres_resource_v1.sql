-- The tables of a PostgresResource, format 1: one committed key, one prepared branch.
BEGIN;
CREATE TABLE trivet_participant (name text PRIMARY KEY, id text NOT NULL, epoch integer NOT NULL);
CREATE TABLE trivet_request (participant text, key bytea, work bytea NOT NULL, result bytea NOT NULL,
  committed timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (participant, key));
CREATE INDEX trivet_request_by_age ON trivet_request (participant, committed);
INSERT INTO trivet_participant VALUES ('east', '00112233445566778899aabbccddeeff', 7);
INSERT INTO trivet_request VALUES ('east', 'order-1', 'work 1', 'result 1', '2100-01-01');
COMMIT;
BEGIN;
SELECT pg_advisory_xact_lock(hashtextextended('trivet/public/4:east/bank#1/1.2', 0)),
  pg_advisory_xact_lock(hashtextextended('"public"east' || encode('order-2', 'hex'), 1));
INSERT INTO trivet_request VALUES ('east', 'order-2', 'work 2', 'result 2');
PREPARE TRANSACTION 'trivet/public/4:east/bank#1/1.2';
