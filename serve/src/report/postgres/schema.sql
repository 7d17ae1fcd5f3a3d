-- Version 1. docs/postgres.md describes the tables: change both. Never change a released step: add one.
CREATE TABLE schema_version (version integer NOT NULL);
INSERT INTO schema_version VALUES (0);

CREATE TABLE days (
    day text COLLATE "C" PRIMARY KEY,
    log_id text NOT NULL,
    seq bigint NOT NULL DEFAULT 0,
    time_ns bigint NOT NULL DEFAULT 0,
    complete boolean NOT NULL DEFAULT false,
    report_ns bigint NOT NULL DEFAULT 0
);
CREATE TABLE owners (account text PRIMARY KEY, owner text NOT NULL);

-- As in report.db: prices and cash in 1/10,000 of the currency, times in ns since 1970 UTC.
CREATE TABLE orders (
    day text COLLATE "C", seq bigint, reference bigint, replaces bigint, received_ns bigint, time_ns bigint NOT NULL,
    firm text, account text, session text, symbol text, side text, quantity bigint NOT NULL, price bigint,
    time_in_force text, min_quantity bigint, capacity text, urn bigint NOT NULL, client_order text,
    state text NOT NULL, executed bigint NOT NULL, canceled bigint NOT NULL, leaves bigint NOT NULL,
    changed_ns bigint NOT NULL, canceled_by text, reason_code text, reason text,
    client_order_id text, order_id text, api_key text, post_only bigint, self_match text,
    hidden bigint, peak bigint, stop_price bigint, triggered_ns bigint, expires_ns bigint, last_date text,
    earlier_reference bigint,
    PRIMARY KEY (seq, day)
) PARTITION BY LIST (day);
CREATE TABLE executions (
    day text COLLATE "C", seq bigint, match_number bigint NOT NULL, other_seq bigint NOT NULL, other_firm text NOT NULL,
    received_ns bigint, time_ns bigint NOT NULL, firm text NOT NULL, account text NOT NULL, session text,
    symbol text NOT NULL, side text NOT NULL, quantity bigint NOT NULL, price bigint NOT NULL, fee bigint NOT NULL,
    capacity text, liquidity text NOT NULL, leaves bigint NOT NULL, reference bigint NOT NULL, urn bigint NOT NULL,
    client_order text, client_order_id text, order_id text, api_key text,
    PRIMARY KEY (seq, day)
) PARTITION BY LIST (day);
CREATE TABLE busts (
    day text COLLATE "C", seq bigint, time_ns bigint NOT NULL, match_number bigint NOT NULL,
    firm text NOT NULL, account text NOT NULL, session text, symbol text NOT NULL, side text NOT NULL,
    quantity bigint NOT NULL, price bigint NOT NULL, fee bigint NOT NULL, order_id text NOT NULL,
    PRIMARY KEY (seq, day)
) PARTITION BY LIST (day);
CREATE TABLE acts (
    day text COLLATE "C", number bigint, time_ns bigint NOT NULL, who text NOT NULL, second_person text, member text,
    request bigint, kind text NOT NULL, target text, deed text NOT NULL, why text, outcome text NOT NULL, refusal text,
    canceled bigint, packed bytea NOT NULL,
    PRIMARY KEY (number, day)
) PARTITION BY LIST (day);
CREATE TABLE transfers (
    day text COLLATE "C", number bigint, time_ns bigint NOT NULL, firm text NOT NULL, account text NOT NULL,
    kind text NOT NULL, symbol text, shares bigint, cash bigint, transfer_id text NOT NULL,
    PRIMARY KEY (number, day)
) PARTITION BY LIST (day);

-- As in the CSV files of these names: cash is a decimal in the currency. Sums can exceed a bigint.
CREATE TABLE summary (
    day text COLLATE "C" PRIMARY KEY, result text NOT NULL, close text,
    matches bigint, shares numeric, amount numeric, differences bigint
) PARTITION BY LIST (day);
CREATE TABLE positions (
    day text COLLATE "C" NOT NULL, firm text, account text, symbol text, opening numeric, bought numeric, sold numeric,
    expected numeric, exchange numeric, difference numeric, deposited numeric, withdrawn numeric
) PARTITION BY LIST (day);
CREATE TABLE cash (
    day text COLLATE "C" NOT NULL, firm text, account text, opening numeric, received numeric, paid numeric, fees numeric,
    expected numeric, exchange numeric, difference numeric, deposited numeric, withdrawn numeric
) PARTITION BY LIST (day);
CREATE TABLE fees (
    day text COLLATE "C" NOT NULL, firm text, account text, schedule text, liquidity text, executions bigint,
    shares numeric, amount numeric, fees numeric, rebates numeric, net numeric
) PARTITION BY LIST (day);
CREATE TABLE adjustments (
    day text COLLATE "C" NOT NULL, firm text, account text, symbol text, shares_before numeric, shares_after numeric,
    dividend numeric, fraction numeric, provisional boolean
) PARTITION BY LIST (day);
CREATE TABLE obligations (
    day text COLLATE "C" NOT NULL, trade_date date, settlement_date date, currency text, firm text, other_firm text,
    symbol text, isin text, bought numeric, sold numeric, shares numeric, cash numeric
) PARTITION BY LIST (day);
CREATE TABLE settlement (
    day text COLLATE "C" NOT NULL, trade_date date, settlement_date date, currency text, firm text,
    symbol text, isin text, bought numeric, sold numeric, shares numeric, cash numeric
) PARTITION BY LIST (day);
