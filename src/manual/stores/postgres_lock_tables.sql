-- SPDX-License-Identifier: Apache-2.0
-- trivet's tables for locks and shards on PostgreSQL. Replace `locks` with
-- trivet's database user, and `public` with your value of the URL option `schema`.
CREATE TABLE public.trivet_lease (
  lock bytea PRIMARY KEY,              -- empty: a row that describes the server
  token bigint NOT NULL,               -- of the last grant; never decreases
  lease_id bytea NOT NULL,             -- empty: free
  owner bytea NOT NULL,                -- for display
  ttl bigint NOT NULL,                 -- us
  until bigint NOT NULL,               -- us since 1970, on `clock`; if free, 0 or minus the time of the release
  clock bigint NOT NULL                -- us since 1970: the server's start
);
CREATE TABLE public.trivet_register (    -- PostgresVersionedStore's
  key bytea PRIMARY KEY,
  version bigint NOT NULL,
  value bytea NOT NULL
);
GRANT SELECT, INSERT, UPDATE, DELETE ON public.trivet_lease TO locks;
GRANT SELECT, INSERT, UPDATE ON public.trivet_register TO locks;
CREATE UNLOGGED TABLE public.trivet_reservation (  -- optional
  lock bytea PRIMARY KEY,
  lease_id bytea NOT NULL,             -- of the waiter
  since bigint NOT NULL,               -- us since 1970: the start of its wait
  token bigint NOT NULL                -- a grant with a larger one ends it
);
GRANT SELECT, INSERT, UPDATE, DELETE ON public.trivet_reservation TO locks;
