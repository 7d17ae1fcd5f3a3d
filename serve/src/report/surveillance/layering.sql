-- An owner trades on one side while it shows much more on the other side, in orders that it soon takes back.
-- Lists these orders, and the executions that they surround.
WITH limits AS (SELECT '0' AS first_day, '9' AS last_day, 20000000000 AS life_ns, 5 AS factor),
placed AS NOT MATERIALIZED (
    SELECT o.*, coalesce(owners.owner, 'account ' || o.account) AS owner,
        -- Shown in the book, taken back within life_ns, and executed by a tenth at most.
        CASE WHEN (state = 'replaced' OR state = 'canceled' AND canceled_by IN ('client', 'disconnect'))
            AND changed_ns - time_ns <= (SELECT life_ns FROM limits) AND executed * 10 <= quantity
            AND hidden IS NULL AND stop_price IS NULL AND time_in_force NOT IN ('on open', 'on close')
            THEN coalesce(peak, quantity) ELSE 0 END AS brief_shares
    FROM orders o LEFT JOIN owners ON owners.account = o.account
    WHERE day BETWEEN (SELECT first_day FROM limits) AND (SELECT last_day FROM limits) AND state <> 'rejected'
),
-- An order counts from its entry (step 1) to its end (step -1). A filled order counts for life_ns more, so that a
-- market maker whose bids were just hit still has two sides. Executions (step 0) lie between the two at equal times.
changes AS (
    SELECT day, owner, symbol, side, seq, step,
        CASE WHEN step = 1 THEN time_ns WHEN state = 'filled' THEN changed_ns + life_ns ELSE changed_ns END AS time_ns,
        step * CASE side WHEN 'sell' THEN brief_shares ELSE -factor * quantity END AS against_buys,
        step * CASE side WHEN 'buy' THEN brief_shares ELSE -factor * quantity END AS against_sells
    FROM placed CROSS JOIN limits CROSS JOIN (SELECT 1 AS step UNION ALL SELECT -1) steps
    WHERE step = 1 OR state <> 'open'
    UNION ALL
    SELECT day, coalesce(owners.owner, 'account ' || e.account), symbol, side, seq, 0, time_ns, 0, 0
    FROM executions e LEFT JOIN owners ON owners.account = e.account
    WHERE day BETWEEN (SELECT first_day FROM limits) AND (SELECT last_day FROM limits)
        AND (day, match_number) NOT IN (SELECT day, match_number FROM busts)
),
-- Brief shares on the other side, less `factor` times all shares on the execution's side.
sums AS (
    SELECT day, owner, seq, step,
        CASE side WHEN 'buy' THEN sum(against_buys) OVER so_far ELSE sum(against_sells) OVER so_far END AS surplus
    FROM changes
    WINDOW so_far AS (PARTITION BY day, owner, symbol ORDER BY time_ns, step DESC ROWS UNBOUNDED PRECEDING)
),
surrounded AS MATERIALIZED (
    SELECT e.*, sums.owner FROM sums CROSS JOIN executions e
    WHERE step = 0 AND surplus >= 0 AND e.day = sums.day AND e.seq = sums.seq
)
SELECT day, owner, symbol, firm, account, session, reference, client_order, capacity, side, quantity, price, time_ns,
    match_number, 'executed while the other side was shown' AS why
FROM surrounded
UNION ALL
SELECT p.day, p.owner, p.symbol, p.firm, p.account, p.session, p.reference, p.client_order, p.capacity, p.side,
    p.quantity, p.price, p.time_ns, min(e.match_number),
    p.state || ' after ' || ((p.changed_ns - p.time_ns) / 1000000) || ' ms'
FROM placed p CROSS JOIN surrounded e
WHERE p.brief_shares > 0 AND e.day = p.day AND e.owner = p.owner AND e.symbol = p.symbol AND e.side <> p.side
    AND e.time_ns BETWEEN p.time_ns AND p.changed_ns
GROUP BY 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 15
ORDER BY 1, 2, 3, 13, 7;
