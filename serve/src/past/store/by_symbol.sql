-- For the routes that page through the trades of one symbol, and for average prices.

CREATE INDEX IF NOT EXISTS trades_by_symbol ON trades (day, symbol, seq);

-- Null in candles that began before this column was added.
ALTER TABLE candles ADD COLUMN turnover INTEGER;
