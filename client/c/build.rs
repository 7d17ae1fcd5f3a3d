//! Gives the shared library the name that programs record when they link it.

fn main() {
    println!("cargo::rustc-link-arg-cdylib=-Wl,-soname,librialto.so.0");
}
