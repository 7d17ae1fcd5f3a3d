-- Version 3: lasting ids. docs/postgres.md describes the tables: change both. Never change a released step.
ALTER TABLE positions ADD COLUMN account_id text, ADD COLUMN company_id bigint;
ALTER TABLE cash ADD COLUMN account_id text;
CREATE TABLE companies (
    day text COLLATE "C" NOT NULL, symbol text, company_id bigint, company text
) PARTITION BY LIST (day);
CREATE TABLE changes (
    day text COLLATE "C" NOT NULL, firm text, account text, account_id text, kind text, symbol text, company_id bigint,
    former text, shares numeric, cash numeric
) PARTITION BY LIST (day);
