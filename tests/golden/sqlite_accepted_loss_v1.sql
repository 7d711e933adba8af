-- Added to sqlite_markers_v1.sql: the marker that `accept` gives the lost 3.2.
INSERT INTO trivet_marker VALUES ('east', 'bank#1', 3, 2, 253370764800);
