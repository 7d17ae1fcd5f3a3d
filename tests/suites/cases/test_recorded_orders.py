"""Files of recorded orders (docs/command-csv.md) that users gave to `rialto demo`."""

import bz2
import io
import json
import lzma
import re
import zipfile

import pytest
from harness import Venue, program, rialto

HEADER = "time_ns,op,order_id,side,price_e4,qty,expect_resting_order_id"
CLEAN = f"""{HEADER}
34200000000000,N,1,B,100000,100,
34200000000001,N,2,S,100100,50,
34200000000002,I,3,B,100100,50,2
"""
SAVED = {
    "byte-order mark": "\ufeff" + CLEAN,
    "blank last line": CLEAN + "\n",
    "quoted fields": re.sub(r"[^,\n]+", r'"\g<0>"', CLEAN),
    "1.0 for whole numbers": CLEAN.replace("50,2\n", "50,2.0\n"),
    "semicolons": CLEAN.replace(",", ";"),
    "Windows line ends": CLEAN.replace("\n", "\r\n"),
    "upper-case header": CLEAN.replace(HEADER, HEADER.upper()),
}


def check_played(directory, text, **expected):
    """The demo must play this file, and end with these figures."""
    flow, result = directory / "flow.csv", directory / "figures.json"
    flow.write_bytes(text.encode())
    output = rialto("demo", "--path", "udp", "--data", flow, "--json", result)
    figures = json.loads(result.read_text())
    assert {name: figures[name] for name in expected} == expected, output


@pytest.mark.parametrize("form", SAVED)
def test_a_file_is_played_as_other_programs_save_it(tmp_path, form):
    """A user opens the file in a spreadsheet, R or pandas, and saves it.

    Right: the result is that of the original file.
    """
    check_played(tmp_path, SAVED[form], acks=3, rejects=0, matches=1, shares=50, resting=1)


@pytest.mark.parametrize(("price", "shares"), [(3200_0000, 100), (4321, 100), (10_0000, 600_000)])
def test_any_price_and_size_is_played(tmp_path, price, shares):
    """A user has recorded a stock at 3200.00, one at 0.4321, or orders of 600,000 shares.

    Right: the demo's venue takes them all.
    """
    rows = [f"{n},N,{n},{side},{price},{shares}," for n, side in enumerate("BSS", 1)]
    check_played(tmp_path, "\n".join([HEADER, *rows, ""]), rejects=0, shares=shares, resting=1)


def zipped(data):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("flow.csv", data)
    return file.getvalue()


def zstd(data):
    """A frame of one block that is stored as it is; 256 bytes or more would need a longer size field."""
    return b"\x28\xb5\x2f\xfd\x20" + bytes([len(data)]) + (len(data) << 3 | 1).to_bytes(3, "little") + data


@pytest.mark.parametrize(
    ("name", "suffix", "compress"),
    [("zstd", "zst", zstd), ("bzip2", "bz2", bz2.compress), ("xz", "xz", lzma.compress), ("zip", "zip", zipped)],
)
def test_another_compression_is_refused_by_its_name(name, suffix, compress):
    """A user compresses the file with another program than gzip.

    Right: the refusal names the compression, and says what to do.
    """
    with Venue() as venue:
        flow = venue.directory / f"flow.csv.{suffix}"
        flow.write_bytes(compress(CLEAN.encode()))
        demo = venue.spawn("demo", [program("rialto"), "demo", "--path", "udp", "--data", flow])
        demo.wait(1)
        refusal = demo.output().replace(flow.name, "FILE")
        assert re.search(rf"\b{name}\b", refusal)
        assert "unpack" in refusal
