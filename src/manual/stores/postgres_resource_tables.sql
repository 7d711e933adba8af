-- SPDX-License-Identifier: Apache-2.0
-- The tables of PostgresResource. Replace `public` with your value of the option
-- `schema`. The section "Tables" of postgres.md lists the rights to grant.
CREATE TABLE public.trivet_participant (
  name text PRIMARY KEY,
  id text NOT NULL,                    -- random; also in the participant's log
  epoch integer NOT NULL               -- the fence
);
CREATE TABLE public.trivet_request (    -- the committed request keys
  participant text, key bytea, work bytea NOT NULL, result bytea NOT NULL,
  committed timestamptz NOT NULL DEFAULT now(),  -- when its branch ran
  PRIMARY KEY (participant, key)
);
CREATE INDEX trivet_request_by_age ON public.trivet_request (participant, committed);
CREATE TABLE public.trivet_refusal (    -- the refused request keys
  participant text, key bytea, work bytea NOT NULL,
  code integer NOT NULL,               -- an absl::StatusCode
  reason bytea NOT NULL,
  refused timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (participant, key)
);
CREATE INDEX trivet_refusal_by_age ON public.trivet_refusal (participant, refused);
CREATE TABLE public.trivet_marker (     -- one row for each committed branch
  participant text, coordinator text, epoch bigint, sequence bigint,
  committed timestamptz NOT NULL DEFAULT now(),  -- 9999 for an accepted loss
  PRIMARY KEY (participant, coordinator, epoch, sequence)
);
CREATE TABLE public.trivet_tally (      -- see "Markers and audits" in txn/DESIGN.md
  participant text, coordinator text,
  horizon_epoch bigint NOT NULL, horizon_sequence bigint NOT NULL,
  commits bigint,                      -- below the horizon; NULL after a waiver
  origin_epoch bigint NOT NULL, origin_sequence bigint NOT NULL,
  finding bytea NOT NULL,              -- empty unless an audit has failed
  PRIMARY KEY (participant, coordinator)
);
CREATE TABLE public.trivet_term (
  participant text PRIMARY KEY,
  epoch integer NOT NULL,              -- the last one with markers
  clock bigint                         -- s since 1970, by which keys expire
);
