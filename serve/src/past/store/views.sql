-- Times as text, prices as numbers with decimals: `price > 20` means what it says.

DROP VIEW IF EXISTS trades_text;
DROP VIEW IF EXISTS candles_text;

CREATE VIEW trades_text AS SELECT
    day, seq,
    strftime('%Y-%m-%dT%H:%M:%S', time / 1000000000, 'unixepoch') || printf('.%09dZ', time % 1000000000) AS time,
    symbol,
    price / 10000.0 AS price,
    shares, aggressor, match_number
FROM trades;

CREATE VIEW candles_text AS SELECT
    day, seconds, symbol,
    strftime('%Y-%m-%dT%H:%M:%SZ', start / 1000000000, 'unixepoch') AS start,
    open / 10000.0 AS open,
    high / 10000.0 AS high,
    low / 10000.0 AS low,
    close / 10000.0 AS close,
    shares, trades
FROM candles;
