"""The checksum of rialto's files, for tests that write such a file."""


def crc32c(data: bytes) -> int:
    """CRC-32C, one bit at a time: only for small data."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF
