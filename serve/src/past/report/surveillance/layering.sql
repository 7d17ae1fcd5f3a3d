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
),
-- For each brief order, the first of these executions on the other side since its entry. A join of the two would grow
-- with the square.
following AS MATERIALIZED (
    SELECT day, seq, is_order, min(match_number) OVER later AS match_number, min(matched_ns) OVER later AS matched_ns
    FROM (
        SELECT day, owner, symbol, CASE side WHEN 'buy' THEN 'sell' ELSE 'buy' END AS side, seq, time_ns, 0 AS is_order,
            match_number, time_ns AS matched_ns
        FROM surrounded
        UNION ALL
        SELECT day, owner, symbol, side, seq, time_ns, 1, NULL, NULL FROM placed
        WHERE brief_shares > 0 AND (day, owner, symbol) IN (SELECT day, owner, symbol FROM surrounded)
    ) mixed
    WINDOW later AS (PARTITION BY day, owner, symbol, side ORDER BY time_ns DESC, is_order ROWS UNBOUNDED PRECEDING)
)
SELECT day, owner, symbol, firm, account, session, reference, client_order, capacity, side, quantity, price, time_ns,
    match_number, 'executed while the other side was shown' AS why
FROM surrounded
UNION ALL
SELECT p.day, p.owner, p.symbol, p.firm, p.account, p.session, p.reference, p.client_order, p.capacity, p.side,
    p.quantity, p.price, p.time_ns, f.match_number,
    p.state || ' after ' || ((p.changed_ns - p.time_ns) / 1000000) || ' ms'
FROM following f CROSS JOIN placed p
WHERE f.is_order = 1 AND p.day = f.day AND p.seq = f.seq AND f.matched_ns <= p.changed_ns
ORDER BY 1, 2, 3, 13, 7;
