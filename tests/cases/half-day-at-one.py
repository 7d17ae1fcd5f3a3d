"""An operator types the half day after a holiday into the calendar as it is announced: 9:30 to 1:00.

rialto reads this as a session that opens on the day before: the market trades on the holiday and is closed on the half day.
Right: one row that passes midnight among rows that do not is refused, or `config check` warns. The message names the row.
"""

import os
import re
import time

from venue import fails, folder, rialto, settings, write

YEAR = time.gmtime().tm_year + 1


def check(close):
    tables, path = settings(), folder()
    tables["venue"].update(zone="America/New_York", calendar="days.csv")
    rows = ["%d-11-%02d,9:30,%s" % (YEAR, day, close if day == 27 else "16:00") for day in (23, 24, 25, 27, 30)]
    with open(os.path.join(path, "days.csv"), "w") as f:
        f.write("\n".join(["date,open,close", *rows, ""]))
    code, text = rialto("config", "check", write(path, tables))
    return code, text.replace(path, "")


code, text = check("13:00")
if code:
    fails("a calendar with a half day until 13:00 is refused: " + text)
code, text = check("1:00")
if not re.search(r"%d-11-27|line 5\b" % YEAR, text):
    fails(
        "%d-11-27,9:30,1:00 opens the market on the holiday before it, and `config check` (exit code %d) does not name the row"
        % (YEAR, code)
    )
