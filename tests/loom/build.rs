//! Gives the files that `models.rs` includes the atomics of loom.

fn main() {
    println!("cargo::rustc-cfg=loom");
}
