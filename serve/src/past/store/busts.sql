-- `aggressor` is `none` in an auction, and with a hidden order.

ALTER TABLE trades ADD COLUMN auction TEXT;   -- opening, reopening or closing; null = continuous trading
ALTER TABLE trades ADD COLUMN busted INTEGER; -- the event that took it back; null = it stands

DROP VIEW IF EXISTS trades_text;

CREATE VIEW trades_text AS SELECT
    day, seq,
    strftime('%Y-%m-%dT%H:%M:%S', time / 1000000000, 'unixepoch') || printf('.%09dZ', time % 1000000000) AS time,
    symbol,
    price / 10000.0 AS price,
    shares, aggressor, match_number, auction, busted
FROM trades;
