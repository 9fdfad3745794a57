//! A test that defines functions of libc itself links, and keeps them.

use std::ffi::{c_long, c_void};

firedrill_turmoil::isolate!();

type Syscall = unsafe extern "C" fn(c_long, usize, usize, usize, usize, usize, usize) -> c_long;

#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: usize,
    b: usize,
    c: usize,
    d: usize,
    e: usize,
    f: usize,
) -> c_long {
    // SAFETY: the caller guarantees the arguments.
    unsafe {
        if number == libc::SYS_getrandom {
            (a as *mut u8).write_bytes(7, b);
            return b as c_long;
        }
        std::mem::transmute::<*mut c_void, Syscall>(libc::dlsym(libc::RTLD_NEXT, c"syscall".as_ptr()))(
            number, a, b, c, d, e, f,
        )
    }
}

#[unsafe(no_mangle)]
extern "C" fn time(_: *mut libc::time_t) -> libc::time_t {
    7
}

/// Refuses, as Docker's default seccomp profile does. `check` looks for the warning.
#[unsafe(no_mangle)]
extern "C" fn personality(_: libc::c_ulong) -> libc::c_int {
    // SAFETY: the pointer is valid for the life of the thread.
    unsafe { *libc::__errno_location() = libc::EPERM };
    -1
}

#[test]
fn they_take_precedence() {
    let test = firedrill_turmoil::drill(|sim| {
        sim.client("client", async {
            assert_eq!(rand08::RngCore::next_u32(&mut rand08::rngs::OsRng), 0x0707_0707);
            // SAFETY: it accepts a null pointer.
            assert_eq!(unsafe { libc::time(std::ptr::null_mut()) }, 7);
            Ok(())
        })
    });
    test.run();
}
