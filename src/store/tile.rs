//! Turns the rows of a small square of bytes into its columns, with the processor's vector instructions where it has them.

/// Rows of a tile, and bytes of each.
pub(super) const SIDE: usize = 16;

/// A square of bytes, row by row.
pub(super) type Tile = [[u8; SIDE]; SIDE];

/// Row `n` of the result is column `n` of `tile`. About 100 instructions.
#[cfg(target_arch = "x86_64")]
#[inline(always)]
pub(super) fn transpose(tile: Tile) -> Tile {
    use std::arch::x86_64::{__m128i, _mm_unpackhi_epi8, _mm_unpacklo_epi8};
    // SAFETY: both types are 256 bytes, for which any value is valid. Every x86-64 processor has these instructions.
    unsafe {
        let mut rows = std::mem::transmute::<Tile, [__m128i; SIDE]>(tile);
        // Interleaving the upper half with the lower one rotates the 8 bits of each byte's place by one.
        for _ in 0..4 {
            let before = rows;
            for at in 0..SIDE / 2 {
                rows[2 * at] = _mm_unpacklo_epi8(before[at], before[at + SIDE / 2]);
                rows[2 * at + 1] = _mm_unpackhi_epi8(before[at], before[at + SIDE / 2]);
            }
        }
        std::mem::transmute::<[__m128i; SIDE], Tile>(rows)
    }
}

/// Row `n` of the result is column `n` of `tile`.
#[cfg(not(target_arch = "x86_64"))]
pub(super) fn transpose(tile: Tile) -> Tile {
    std::array::from_fn(|column| tile.map(|row| row[column]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_become_columns() {
        let tile = |rows: usize, columns: usize| -> Tile {
            std::array::from_fn(|row| {
                std::array::from_fn(|column| (rows * row + columns * column) as u8)
            })
        };
        assert_eq!(transpose(tile(SIDE, 1)), tile(1, SIDE));
    }
}
