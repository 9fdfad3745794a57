//! `capget`, `capset`, and the options of `prctl` that change capabilities.

use rustix::io::Errno;

use super::done;
use crate::abi::{Addr, Pid, require};
use crate::kernel::capabilities::{ALL, Capability};
use crate::kernel::{Kernel, SysResult};

const VERSION_1: u32 = 0x1998_0330;
const VERSION_2: u32 = 0x2007_1026;
const VERSION_3: u32 = 0x2008_0522;

/// How many halves of 32 bits each set has in the caller's version, and the process that it names.
fn read_header(k: &mut Kernel, header: Addr) -> Result<(usize, Pid), Errno> {
    let [version, pid]: [u32; 2] = k.read(header)?;
    match version {
        VERSION_1 => Ok((1, pid.cast_signed())),
        VERSION_2 | VERSION_3 => Ok((2, pid.cast_signed())),
        _ => k.write(header, &VERSION_3).and(Err(Errno::INVAL)),
    }
}

pub(super) fn capget(k: &mut Kernel, header: Addr, into: Addr) -> SysResult {
    let (halves, pid) = match read_header(k, header) {
        // The program has only asked for the version.
        Ok(_) | Err(Errno::INVAL) if into == 0 => return Ok(0),
        header => header?,
    };

    let own = k.find_process(pid)?.1.credentials.capabilities;
    let data =
        [0, 32].map(|shift| [own.effective, own.permitted, own.inheritable].map(|set| (set >> shift) as u32));
    done(k.write(into, &data[..halves]))
}

pub(super) fn capset(k: &mut Kernel, header: Addr, at: Addr) -> SysResult {
    let (halves, pid) = read_header(k, header)?;
    require(pid == 0 || pid == k.current.tid, Errno::PERM)?;

    let mut data: Vec<[u32; 3]> = k.read_array(at, halves)?;
    data.resize(2, [0; 3]);
    let sets = [0, 1, 2].map(|set| (u64::from(data[1][set]) << 32 | u64::from(data[0][set])) & ALL);
    done(k.process_mut().credentials.capabilities.set(sets))
}

fn bit(number: u64) -> Result<u64, Errno> {
    require(number < u64::from(ALL.count_ones()), Errno::INVAL).map(|()| 1 << number)
}

pub(super) fn read_bounding(k: &Kernel, number: u64) -> SysResult {
    Ok((k.credentials().capabilities.bounding & bit(number)? != 0).into())
}

pub(super) fn drop_bounding(k: &mut Kernel, number: u64) -> SysResult {
    require(k.credentials().can(Capability::SETPCAP), Errno::PERM)?;
    k.process_mut().credentials.capabilities.bounding &= !bit(number)?;
    Ok(0)
}

pub(super) fn ambient(k: &mut Kernel, operation: i32, number: u64) -> SysResult {
    let bit = bit(number)?;
    let own = &mut k.process_mut().credentials.capabilities;

    match operation {
        libc::PR_CAP_AMBIENT_IS_SET => return Ok((own.ambient & bit != 0).into()),
        libc::PR_CAP_AMBIENT_RAISE => {
            require(own.permitted & own.inheritable & bit != 0, Errno::PERM)?;
            own.ambient |= bit;
        }
        libc::PR_CAP_AMBIENT_LOWER => own.ambient &= !bit,
        libc::PR_CAP_AMBIENT_CLEAR_ALL => own.ambient = 0,
        _ => return Err(Errno::INVAL.into()),
    }
    Ok(0)
}
