-- The floor for the tokens of deleted lock rows.
INSERT INTO public.trivet_lease VALUES ('', 4102444800000000, '', '', 0, 0, 0);
