-- SPDX-License-Identifier: Apache-2.0

CREATE TABLE stock (units int NOT NULL CHECK (units >= 0));
INSERT INTO stock VALUES (1000);
CREATE TABLE orders (id text PRIMARY KEY);

-- One row for each try to pay; see payments.h. Keep this table in the same
-- database as trivet_decision, so that a restore cannot separate the two. With
-- shards, put it in any one of them; every checkout then needs that shard.
CREATE TABLE payment (
  -- The id of the ResourceDatabase, as passed to Payments::JoinDatabases.
  resource text CHECK (resource <> ''),
  txn text,
  account text NOT NULL,
  order_id text NOT NULL,
  -- The idempotency key and the body of the request that authorizes.
  key uuid NOT NULL DEFAULT gen_random_uuid(),
  request text NOT NULL,
  -- The provider's latest answer; see provider.h. An operator may also set the
  -- states 'abandoned' and 'refunded'; see README.md.
  id text NOT NULL DEFAULT '',
  state text NOT NULL DEFAULT 'unknown',
  created timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (resource, txn));
CREATE INDEX ON payment (resource) WHERE state IN ('unknown', 'authorized');
CREATE INDEX ON payment (order_id);

-- The events from a provider such as Adyen; see webhooks.h.
CREATE TABLE webhook (
  payment text NOT NULL,  -- The provider's id of the payment.
  event text NOT NULL,
  success boolean NOT NULL,
  received timestamptz NOT NULL DEFAULT now());
CREATE INDEX ON webhook (payment);

-- The messages that still have to be sent; see outbox.h.
CREATE TABLE outbox (
  key uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  message text NOT NULL,
  send_at timestamptz NOT NULL DEFAULT now(),
  last_error text);
CREATE INDEX ON outbox ((last_error IS NOT NULL), send_at);

CREATE TABLE trivet_decision (txn text PRIMARY KEY, parts text, finished timestamptz);
CREATE INDEX ON trivet_decision (finished);
