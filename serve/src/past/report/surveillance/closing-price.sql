-- An owner whose trades moved the closing price by basis_points or more, within window_ns before the symbol's last
-- trade. Lists the executions that did it.
WITH limits AS (SELECT '0' AS first_day, '9' AS last_day, 600000000000 AS window_ns, 50 AS basis_points),
trades AS MATERIALIZED (
    SELECT day, symbol, match_number, time_ns, price, seq AS buy_seq, other_seq AS sell_seq
    FROM executions
    WHERE day BETWEEN (SELECT first_day FROM limits) AND (SELECT last_day FROM limits) AND side = 'buy'
        AND (day, match_number) NOT IN (SELECT day, match_number FROM busts)
),
-- The move is measured from the last trade before the window, or else from the day's first trade.
starts AS MATERIALIZED (
    SELECT day, symbol, coalesce(max(CASE WHEN time_ns < begins_ns THEN match_number END), min(match_number)) AS first_match
    FROM trades JOIN (
        SELECT day, symbol, max(time_ns) - (SELECT window_ns FROM limits) AS begins_ns FROM trades GROUP BY day, symbol
    ) windows USING (day, symbol)
    GROUP BY day, symbol
),
late AS (
    SELECT trades.*, first_value(price) OVER (PARTITION BY day, symbol ORDER BY match_number) AS start_price,
        min(price) OVER from_here AS low, max(price) OVER from_here AS high
    FROM trades JOIN starts USING (day, symbol)
    WHERE match_number >= first_match
    WINDOW from_here AS (PARTITION BY day, symbol ORDER BY match_number DESC)
),
-- Only a move that lasts until the close counts. So a price that jumps between bid and offer adds nothing.
lasting AS (
    SELECT late.*, CASE WHEN low > start_price THEN buy_seq ELSE sell_seq END AS seq,
        CASE WHEN low > start_price THEN low - start_price WHEN high < start_price THEN start_price - high ELSE 0 END AS move
    FROM late
),
steps AS (
    SELECT day, seq, start_price, move, move - lag(move) OVER (PARTITION BY day, symbol ORDER BY match_number) AS step
    FROM lasting
),
-- A step belongs to the incoming order, if that is on the side of the move. All orders of that side share the step of
-- the closing auction, by their executed shares.
parts AS (
    SELECT e.*, coalesce(owners.owner, 'account ' || e.account) AS owner,
        10000.0 / start_price * CASE liquidity WHEN 'removed' THEN step
            ELSE 1.0 * quantity * sum(step) OVER alike / sum(quantity) OVER alike END AS part
    FROM steps CROSS JOIN executions e LEFT JOIN owners ON owners.account = e.account
    WHERE move > 0 AND e.day = steps.day AND e.seq = steps.seq AND liquidity IN ('removed', 'closing auction')
    WINDOW alike AS (PARTITION BY e.day, symbol, liquidity)
),
totals AS (SELECT parts.*, sum(part) OVER (PARTITION BY day, symbol, owner) AS total FROM parts WHERE part > 0)
SELECT day, owner, symbol, firm, account, session, reference, client_order, capacity, side, quantity, price, time_ns,
    match_number, 'the owner moved the closing price by ' || CAST(round(total) AS BIGINT) || ' basis points' AS why
FROM totals
WHERE round(total) >= (SELECT basis_points FROM limits)
ORDER BY day, owner, symbol, seq;
