CREATE TABLE IF NOT EXISTS trades (
    day LowCardinality(String), seq Int64, time DateTime64(9, 'UTC'), symbol LowCardinality(String),
    price Decimal(18, 4), shares Int64, aggressor LowCardinality(String), match_number Int64,
    auction LowCardinality(Nullable(String)), busted Nullable(Int64)
) ENGINE = MergeTree PARTITION BY day ORDER BY (symbol, seq)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1;

CREATE TABLE IF NOT EXISTS candles (
    day LowCardinality(String), seconds Int64, symbol LowCardinality(String), start DateTime64(9, 'UTC'),
    open Decimal(18, 4), high Decimal(18, 4), low Decimal(18, 4), close Decimal(18, 4),
    shares Int64, trades Int64, turnover Decimal(18, 4)
) ENGINE = MergeTree PARTITION BY day ORDER BY (seconds, symbol, start)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1;

CREATE TABLE IF NOT EXISTS orders (
    day LowCardinality(String), seq Int64, time DateTime64(9, 'UTC'), received Nullable(DateTime64(9, 'UTC')),
    event LowCardinality(String), order_id Nullable(Int64), reference Nullable(Int64),
    firm LowCardinality(Nullable(String)), session LowCardinality(Nullable(String)), account LowCardinality(String),
    urn Int64, client_order_id Nullable(String), symbol LowCardinality(String), side LowCardinality(Nullable(String)),
    price Nullable(Decimal(18, 4)), shares Int64, open_shares Nullable(Int64),
    time_in_force LowCardinality(Nullable(String)), capacity LowCardinality(Nullable(String)),
    liquidity LowCardinality(Nullable(String)), match_number Nullable(Int64), fee Nullable(Decimal(18, 4)),
    reason LowCardinality(Nullable(String)), sent_client_order_id Nullable(String), api_order_id Nullable(String),
    api_key LowCardinality(Nullable(String)), min_shares Nullable(Int64),
    replace_refused LowCardinality(Nullable(String)), post_only Nullable(Int64),
    self_match LowCardinality(Nullable(String)), cause LowCardinality(Nullable(String)),
    canceled_by LowCardinality(Nullable(String)), hidden Nullable(Int64), cross_type LowCardinality(Nullable(String)),
    peak Nullable(Int64), stop_price Nullable(Decimal(18, 4)), expires Nullable(DateTime64(9, 'UTC')),
    last_date LowCardinality(Nullable(String)), earlier_reference Nullable(Int64)
) ENGINE = MergeTree PARTITION BY day ORDER BY (symbol, seq)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1;

ALTER TABLE orders ADD COLUMN IF NOT EXISTS short LowCardinality(Nullable(String));

CREATE TABLE IF NOT EXISTS days (
    day String, log String, trades Int64, candles Int64, orders Int64, loaded DateTime('UTC') DEFAULT now()
) ENGINE = MergeTree PARTITION BY day ORDER BY day
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1
