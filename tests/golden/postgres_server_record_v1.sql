-- The server record of a primary on timeline 1 with a synchronous standby. Its last
-- grace period began in 2100, as if that server's clock had been ahead.
INSERT INTO public.trivet_lease VALUES ('', 0, '', 'sync', 1, 4102444800000000, 1790000000000000);
