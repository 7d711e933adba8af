-- Added to the tables of postgres_resource_v1.sql. The finding has the statement
-- that 12 commits are acknowledged and 3.2 is not; the data has 10, and lacks 3.2.
CREATE TABLE trivet_marker (
  participant text, coordinator text, epoch bigint, sequence bigint,
  committed timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (participant, coordinator, epoch, sequence));
CREATE TABLE trivet_tally (
  participant text, coordinator text,
  horizon_epoch bigint NOT NULL, horizon_sequence bigint NOT NULL, commits bigint,
  origin_epoch bigint NOT NULL, origin_sequence bigint NOT NULL,
  finding bytea NOT NULL, PRIMARY KEY (participant, coordinator));
CREATE TABLE trivet_term (
  participant text PRIMARY KEY, epoch integer NOT NULL, clock bigint);
INSERT INTO trivet_marker VALUES ('east', 'bank#1', 3, 1, now());
INSERT INTO trivet_tally VALUES ('east', 'bank#1', 3, 1, 9, 0, 1, '\x010302000100010309000103020c');
INSERT INTO trivet_term VALUES ('east', 7, 1790000000);
