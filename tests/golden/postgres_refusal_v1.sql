-- Added to postgres_resource_v1.sql: one refused key, with the code NOT_FOUND.
CREATE TABLE trivet_refusal (participant text, key bytea, work bytea NOT NULL,
  code integer NOT NULL, reason bytea NOT NULL,
  refused timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (participant, key));
CREATE INDEX trivet_refusal_by_age ON trivet_refusal (participant, refused);
INSERT INTO trivet_refusal VALUES ('east', 'order-3', 'work 3', 5, 'no such seat', '2100-01-01');
