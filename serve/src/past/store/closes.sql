-- Prices of record that no trade shows: after a self-match, a bust, or an operator's price. If one is newer than the last trade that
-- stands, it is the close of the day's candle.

CREATE TABLE close_corrections (
    day    TEXT NOT NULL,
    symbol TEXT NOT NULL,
    seq    INTEGER NOT NULL,
    price  INTEGER NOT NULL,   -- in 1/10,000
    PRIMARY KEY (day, symbol, seq)
) STRICT, WITHOUT ROWID;
