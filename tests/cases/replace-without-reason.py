"""A client replaces a live order and is refused three times: the price is off the tick, the quantity is
above what an order may have, the account has no funds for it. Each time it only hears Canceled "U".

Right: three reasons that a program can tell apart; where they are Rejected codes, those of the table in
src/base/wire/ouch.md: 0x001D price, 0x0013 or 0x001E quantity, 0x0020 funds. The standard cancels the old order with "U" in
this case and has no code for the cause; its later versions let Canceled carry an appendage, which old clients skip.
"""

from venue import Venue, fails, settings

REASONS = (
    ("price off the tick", 10, 10_0050, (0x1D,)),
    ("1,000,000 shares", 1_000_000, 10_0000, (0x13, 0x1E)),
    ("no funds", 999_999, 10_0000, (0x20,)),
)
client, heard = Venue(settings()).must_be_ready().client(), []
for why, quantity, price, codes in REASONS:
    urn, reports = client.enter(b"B", 10, "ALPH", 10_0000)
    if [r[:1] for r in reports] != [b"A"]:
        fails("an ordinary order is not accepted: %r" % reports)
    _, reports = client.replace(urn, quantity, price)
    if any(r[:1] == b"U" for r in reports):
        fails("a replace is taken: " + why)
    rejected = [int.from_bytes(r[13:15]) for r in reports if r[:1] == b"J"]
    if rejected and rejected[0] not in codes:
        fails("%s: Rejected 0x%04X instead of %s" % (why, rejected[0], " or ".join("0x%04X" % c for c in codes)))
    # What says why: the code of a Rejected, the letter and all that follows it of a Canceled.
    heard.append(
        " ".join(
            "Rejected 0x%04X" % rejected[0] if r[:1] == b"J" else "%s %s" % (r[:1].decode(), r[17:].decode("latin1"))
            for r in reports
        )
        or "nothing"
    )
if len(set(heard)) < 3:
    fails("a replace refused for %s gets: %s" % ("; ".join(why for why, *_ in REASONS), "; ".join(heard)))
