//! Tables of a day's report. docs/reports.md describes each column: change both.

/// What makes the tables, step by step; a release adds steps at the end. Prices and cash are in 1/10,000 of the
/// currency, times in ns since 1970 UTC. NULL = not known, or there is none.
pub const STEPS: &[&str] = &[
    "
CREATE TABLE progress (
    one           INTEGER PRIMARY KEY CHECK (one = 1),
    bookmark      TEXT NOT NULL,       -- behind which event of the log the tables are complete
    result        TEXT,                -- NULL until the files are there
    differences   INTEGER NOT NULL DEFAULT 0
) STRICT;
CREATE TABLE orders (
    day           TEXT NOT NULL,
    seq           INTEGER NOT NULL,    -- event that made or refused it
    reference     INTEGER,
    replaces      INTEGER,             -- reference of the order before
    received_ns   INTEGER,
    time_ns       INTEGER NOT NULL,
    firm          TEXT,
    account       TEXT,
    session       TEXT,
    symbol        TEXT,
    side          TEXT,
    quantity      INTEGER NOT NULL,
    price         INTEGER,             -- NULL = market
    time_in_force TEXT,
    min_quantity  INTEGER,
    capacity      TEXT,
    urn           INTEGER NOT NULL,
    client_order  TEXT,
    state         TEXT NOT NULL,       -- open, filled, canceled, replaced, rejected
    executed      INTEGER NOT NULL DEFAULT 0,
    canceled      INTEGER NOT NULL DEFAULT 0,
    leaves        INTEGER NOT NULL,
    changed_ns    INTEGER NOT NULL,    -- its last event
    canceled_by   TEXT,
    reason_code   TEXT,
    reason        TEXT,
    PRIMARY KEY (day, seq)
) STRICT, WITHOUT ROWID;
CREATE TABLE executions (
    day           TEXT NOT NULL,
    seq           INTEGER NOT NULL,
    match_number  INTEGER NOT NULL,
    other_seq     INTEGER NOT NULL,    -- the other side's execution
    other_firm    TEXT NOT NULL,
    received_ns   INTEGER,             -- when this side's order was received
    time_ns       INTEGER NOT NULL,
    firm          TEXT NOT NULL,
    account       TEXT NOT NULL,
    session       TEXT,
    symbol        TEXT NOT NULL,
    side          TEXT NOT NULL,
    quantity      INTEGER NOT NULL,
    price         INTEGER NOT NULL,
    fee           INTEGER NOT NULL,    -- below 0 = rebate
    capacity      TEXT,
    liquidity     TEXT NOT NULL,       -- added, removed, added hidden, or an auction
    leaves        INTEGER NOT NULL,
    reference     INTEGER NOT NULL,
    urn           INTEGER NOT NULL,
    client_order  TEXT,
    PRIMARY KEY (day, seq)
) STRICT, WITHOUT ROWID;
",
    "
ALTER TABLE orders ADD COLUMN client_order_id TEXT;
ALTER TABLE orders ADD COLUMN order_id TEXT;
ALTER TABLE orders ADD COLUMN api_key TEXT;
ALTER TABLE executions ADD COLUMN client_order_id TEXT;
ALTER TABLE executions ADD COLUMN order_id TEXT;
ALTER TABLE executions ADD COLUMN api_key TEXT;
",
    "
ALTER TABLE orders ADD COLUMN post_only INTEGER;
ALTER TABLE orders ADD COLUMN self_match TEXT;
CREATE TABLE acts (
    day           TEXT NOT NULL,
    number        INTEGER NOT NULL,    -- its command
    time_ns       INTEGER NOT NULL,
    who           TEXT NOT NULL,       -- asked for it
    second_person TEXT,                -- approved or declined it
    member        TEXT,                -- firm of the risk officer who signed it
    request       INTEGER,             -- the act that it decides or repeats
    kind          TEXT NOT NULL,
    target        TEXT,
    deed          TEXT NOT NULL,
    why           TEXT,
    outcome       TEXT NOT NULL,       -- done, requested, declined, repeated, refused
    refusal       TEXT,
    canceled      INTEGER,             -- orders
    packed        BLOB NOT NULL,       -- the deed as the log has it
    PRIMARY KEY (day, number)
) STRICT, WITHOUT ROWID;
CREATE TABLE transfers (
    day           TEXT NOT NULL,
    number        INTEGER NOT NULL,    -- its act
    time_ns       INTEGER NOT NULL,
    firm          TEXT NOT NULL,
    account       TEXT NOT NULL,
    kind          TEXT NOT NULL,       -- deposit, withdraw
    symbol        TEXT,                -- NULL = cash
    shares        INTEGER,
    cash          INTEGER,
    transfer_id   TEXT NOT NULL,
    PRIMARY KEY (day, number)
) STRICT, WITHOUT ROWID;
",
    "
ALTER TABLE orders ADD COLUMN hidden INTEGER;
ALTER TABLE orders ADD COLUMN peak INTEGER;
ALTER TABLE orders ADD COLUMN stop_price INTEGER;
ALTER TABLE orders ADD COLUMN triggered_ns INTEGER;
ALTER TABLE orders ADD COLUMN expires_ns INTEGER;
ALTER TABLE orders ADD COLUMN last_date TEXT;
ALTER TABLE orders ADD COLUMN earlier_reference INTEGER;
CREATE TABLE busts (
    day           TEXT NOT NULL,
    seq           INTEGER NOT NULL,    -- its event; a bust has one for each side
    time_ns       INTEGER NOT NULL,
    match_number  INTEGER NOT NULL,
    firm          TEXT NOT NULL,
    account       TEXT NOT NULL,
    session       TEXT,
    symbol        TEXT NOT NULL,
    side          TEXT NOT NULL,       -- this and the next three as in the execution
    quantity      INTEGER NOT NULL,
    price         INTEGER NOT NULL,
    fee           INTEGER NOT NULL,
    order_id      TEXT NOT NULL,
    PRIMARY KEY (day, seq)
) STRICT, WITHOUT ROWID;
",
    "
CREATE TABLE obligations (
    day             TEXT NOT NULL,
    trade_date      TEXT NOT NULL,
    settlement_date TEXT,
    currency        TEXT NOT NULL,
    firm            TEXT NOT NULL,
    other_firm      TEXT NOT NULL,
    symbol          TEXT NOT NULL,
    isin            TEXT,
    bought          INTEGER,
    sold            INTEGER,
    shares          INTEGER,           -- this and the next: above 0 = `firm` receives
    cash            INTEGER,
    PRIMARY KEY (day, firm, other_firm, symbol)
) STRICT, WITHOUT ROWID;
CREATE TABLE owners (account TEXT PRIMARY KEY, owner TEXT NOT NULL) STRICT, WITHOUT ROWID;
",
    "
ALTER TABLE orders ADD COLUMN short TEXT;
ALTER TABLE executions ADD COLUMN short TEXT;
",
];

/// Is made when the tables have their rows, which costs less than keeping it up to date.
pub const INDEX: &str = "CREATE UNIQUE INDEX IF NOT EXISTS order_by_reference ON orders (reference) \
                         WHERE reference IS NOT NULL";

/// Reports with so many steps or more have acts and transfers.
pub const WITH_ACTS: i64 = 3;
/// The same for fees, busts and orders that are carried over.
pub const WITH_FEES: i64 = 4;
/// The same for obligations and owners.
pub const WITH_SETTLEMENT: i64 = 5;
