-- Added to postgres_markers_v1.sql: the marker that `accept` gives the lost 3.2.
INSERT INTO trivet_marker VALUES ('east', 'bank#1', 3, 2, '9999-01-01 00:00:00+00');
