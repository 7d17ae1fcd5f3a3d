-- Version 1, without the tables of report.db. docs/postgres.md describes them: change both. Never change a released step.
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
