-- A start in the middle of a day finds here the symbols that acts have added.

CREATE TABLE symbols (
    day          TEXT NOT NULL,
    locate       INTEGER NOT NULL,          -- its number on the feed
    symbol       TEXT NOT NULL,
    seq          INTEGER NOT NULL,          -- the event that listed it
    PRIMARY KEY (day, locate)
) STRICT, WITHOUT ROWID;
