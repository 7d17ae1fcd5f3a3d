-- Prices are in 1/10,000 of the currency, times in ns since 1970 (UTC). views.sql has both as people write them.

CREATE TABLE days (
    day          TEXT NOT NULL PRIMARY KEY, -- name of the trading day
    log          TEXT NOT NULL,             -- id of its event log
    read_through INTEGER NOT NULL,          -- the last event that was read
    time         INTEGER NOT NULL,          -- when that happened
    ended        INTEGER NOT NULL           -- 1 = nothing will be added
) STRICT, WITHOUT ROWID;

CREATE TABLE trades (
    day          TEXT NOT NULL,
    seq          INTEGER NOT NULL,          -- its event
    time         INTEGER NOT NULL,
    symbol       TEXT NOT NULL,
    price        INTEGER NOT NULL,
    shares       INTEGER NOT NULL,
    aggressor    TEXT NOT NULL,             -- buy or sell: who came and traded with an order that was there
    match_number INTEGER NOT NULL,
    PRIMARY KEY (day, seq)
) STRICT, WITHOUT ROWID;

CREATE TABLE candles (
    day          TEXT NOT NULL,
    seconds      INTEGER NOT NULL,          -- length
    symbol       TEXT NOT NULL,
    start        INTEGER NOT NULL,          -- its first moment
    open         INTEGER NOT NULL,
    high         INTEGER NOT NULL,
    low          INTEGER NOT NULL,
    close        INTEGER NOT NULL,
    shares       INTEGER NOT NULL,
    trades       INTEGER NOT NULL,
    PRIMARY KEY (day, seconds, symbol, start)
) STRICT, WITHOUT ROWID;
