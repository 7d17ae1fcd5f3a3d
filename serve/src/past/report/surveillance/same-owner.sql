-- Matches in which buyer and seller have the same owner. Lists both orders of each match.
WITH limits AS (SELECT '0' AS first_day, '9' AS last_day),
sides AS (
    SELECT e.*, coalesce(own.owner, 'account ' || e.account) AS owner, other.account AS other_account
    FROM executions e
    JOIN executions other ON other.day = e.day AND other.seq = e.other_seq
    LEFT JOIN owners own ON own.account = e.account
    LEFT JOIN owners others ON others.account = other.account
    WHERE e.day BETWEEN (SELECT first_day FROM limits) AND (SELECT last_day FROM limits)
        AND (e.account = other.account OR own.owner = others.owner)
        AND (e.day, e.match_number) NOT IN (SELECT day, match_number FROM busts)
)
SELECT day, owner, symbol, firm, account, session, reference, client_order, capacity, side, quantity, price, time_ns,
    match_number, 'traded with account ' || other_account AS why
FROM sides
ORDER BY day, seq;
