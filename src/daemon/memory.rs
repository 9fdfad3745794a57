//! Bounds the memory of the bodies that the admin server receives and sends.
//!
//! The limit on connections bounds small bodies. Large ones, of requests and of responses, share one budget. A request counts from
//! the time that its body turns out to be large until its work is done, and a response until it is written to the socket.
//!
//! Invariants: nothing waits for the budget, so nodes that forward to each other cannot deadlock. A small request with a small
//! response, such as a payment or a probe, is never refused for memory.
//!
//! Spec: docs/cluster/run.md, Lock the port.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::body::Bytes;
use hyper::body::{Body as _, Incoming};

use crate::access::Rejection;
use crate::netting::BODY_BYTES_MAX;

/// Most bytes of a body that does not count.
pub(crate) const SMALL_BYTES_MAX: usize = 16 * 1024;

/// What a large body is for. Each purpose may use the budget further than the one before, which therefore cannot starve it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Request,
    /// The budget may be full of requests that wait for the very node that has forwarded this one.
    ForwardedRequest,
    /// The response to a request that has changed nothing, and can be repeated.
    ReadResponse,
}

impl Purpose {
    /// A body is admitted while fewer bytes than this are counted. A request takes several times its size once it is parsed, and
    /// all of them have to fit into the 1 GiB of `deploy/kubernetes/firedrilld.yaml`.
    const fn bytes_max(self) -> usize {
        match self {
            Self::Request => 32 << 20,
            Self::ForwardedRequest => 48 << 20,
            Self::ReadResponse => 64 << 20,
        }
    }
}

/// The bytes of all large bodies.
#[derive(Debug, Default)]
pub(crate) struct Memory(Arc<AtomicUsize>);

/// Counts a body until it is dropped.
#[derive(Debug)]
pub(crate) struct Charge {
    used: Arc<AtomicUsize>,
    bytes: usize,
}

/// The body of a request.
pub(crate) struct Received {
    pub(crate) bytes: Bytes,
    /// None if the body is small.
    pub(crate) charge: Option<Charge>,
}

impl Memory {
    /// Counts a body, unless the budget is used up. Its own size does not matter, so that even the largest one gets its turn.
    pub(crate) fn try_charge(&self, bytes: usize, purpose: Purpose) -> Option<Charge> {
        let add = |used: usize| (used < purpose.bytes_max()).then_some(used + bytes);
        self.0.try_update(Ordering::Relaxed, Ordering::Relaxed, add).ok()?;
        Some(Charge { used: Arc::clone(&self.0), bytes })
    }

    /// Counts a body that cannot be refused. It keeps others out instead.
    pub(crate) fn charge(&self, bytes: usize) -> Charge {
        self.0.fetch_add(bytes, Ordering::Relaxed);
        Charge { used: Arc::clone(&self.0), bytes }
    }

    /// Reads a body to its end. None if there was no room for it.
    pub(crate) async fn receive(
        &self,
        mut body: Incoming,
        purpose: Purpose,
    ) -> Result<Option<Received>, Rejection> {
        // A chunked body does not declare its length. Its buffer and its charge grow as it arrives.
        let declared = body.size_hint().exact().and_then(|length| usize::try_from(length).ok());

        let mut bytes = Vec::new();
        let mut charge: Option<Charge> = None;
        while let Some(data) = next_data(&mut body).await? {
            let length = bytes.len() + data.len();
            if length > BODY_BYTES_MAX {
                return Err(Rejection::LongBody);
            }

            let covered = charge.as_ref().map_or(SMALL_BYTES_MAX, |charge| charge.bytes);
            if length > covered {
                let capacity = declared.unwrap_or(length.next_power_of_two()).min(BODY_BYTES_MAX);
                charge = self.try_charge(capacity, purpose);
                if charge.is_none() {
                    // A caller that is still sending would see a reset connection instead of the refusal.
                    drop((data, bytes));
                    discard(body, length).await?;
                    return Ok(None);
                }
                bytes.reserve_exact(capacity - bytes.len());
            }
            bytes.extend_from_slice(&data);
        }

        // From here on, a chunked body counts like one with a length.
        bytes.shrink_to_fit();
        let charge = charge.map(|_for_capacity| self.charge(bytes.len()));
        Ok(Some(Received { bytes: bytes.into(), charge }))
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        let before = self.used.fetch_sub(self.bytes, Ordering::Relaxed);
        assert!(before >= self.bytes, "a charge is counted until it is dropped");
    }
}

/// Reads the rest of a body, of which `length` bytes have been read.
async fn discard(mut body: Incoming, mut length: usize) -> Result<(), Rejection> {
    while let Some(data) = next_data(&mut body).await? {
        length += data.len();
        if length > BODY_BYTES_MAX {
            return Err(Rejection::LongBody);
        }
    }
    Ok(())
}

/// The next piece of a body. Trailers end it.
async fn next_data(body: &mut Incoming) -> Result<Option<Bytes>, Rejection> {
    let frame = poll_fn(|context| Pin::new(&mut *body).poll_frame(context)).await;
    let frame = frame.transpose().map_err(Rejection::BrokenBody)?;
    Ok(frame.and_then(|frame| frame.into_data().ok()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_purpose_leaves_room_for_the_next_and_gives_its_share_back() {
        let memory = Memory::default();
        let fill = |purpose| (0..100).filter_map(|_| memory.try_charge(BODY_BYTES_MAX, purpose)).collect();

        let charges: [Vec<_>; 3] =
            [Purpose::Request, Purpose::ForwardedRequest, Purpose::ReadResponse].map(fill);
        assert_eq!(charges.each_ref().map(Vec::len), [16, 8, 8]);

        drop(charges);
        let huge = memory.try_charge(1 << 30, Purpose::ReadResponse);
        assert!(huge.is_some() && memory.try_charge(1, Purpose::ReadResponse).is_none());
    }
}
