//! Finds the end of the head and of the body of an HTTP/1 message. It looks at each byte of a head once, and at none of a body.

use httparse::Status;

use super::super::codec::{Fallback, require, take_counted, take_line};

/// The longest head, and the longest line between chunks. Most servers accept 8 to 64 KiB.
const HEAD_BYTES_MAX: usize = 64 * 1024;

/// Collects lines up to an empty one. httparse cannot resume, so it is only given a head that is complete.
#[derive(Debug, Default)]
pub(crate) struct Head {
    bytes: Vec<u8>,
}

impl Head {
    /// Consumes at most one line, and returns whether it was the empty one that completes the head.
    pub(crate) fn read_line(&mut self, input: &mut &[u8]) -> Result<bool, Fallback> {
        append_line(&mut self.bytes, input)?;
        Ok(self.bytes.ends_with(b"\n\r\n") || self.bytes.ends_with(b"\n\n"))
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub(crate) fn clear(&mut self) {
        self.bytes.clear();
    }
}

/// What is left of a body.
#[derive(Debug)]
pub(crate) enum Body {
    Sized(usize),
    Chunked(Chunks),
    UntilClose,
}

impl Body {
    pub(crate) fn chunked() -> Self {
        Self::Chunked(Chunks { data_bytes: 0, next_line: ChunkLine::Size, line: Vec::new() })
    }

    /// Consumes what belongs to the body, and returns whether that was its end.
    pub(super) fn skip(&mut self, input: &mut &[u8]) -> Result<bool, Fallback> {
        self.read(input, &mut |_| {})
    }

    /// The same, and hands its data to `keep`.
    pub(crate) fn read(&mut self, input: &mut &[u8], keep: &mut impl FnMut(&[u8])) -> Result<bool, Fallback> {
        match self {
            Self::Sized(remaining) => {
                keep(take_counted(input, remaining));
                Ok(*remaining == 0)
            }
            Self::Chunked(chunks) => chunks.read(input, keep),
            Self::UntilClose => {
                keep(std::mem::take(input));
                Ok(false)
            }
        }
    }
}

/// The position in a chunked body: RFC 9112, section 7.1.
#[derive(Debug)]
pub(crate) struct Chunks {
    /// The bytes of data that precede the next line.
    data_bytes: usize,
    next_line: ChunkLine,
    line: Vec<u8>,
}

#[derive(Debug)]
enum ChunkLine {
    Size,
    EndOfData,
    Trailer,
}

impl Chunks {
    fn read(&mut self, input: &mut &[u8], keep: &mut impl FnMut(&[u8])) -> Result<bool, Fallback> {
        while !input.is_empty() {
            keep(take_counted(input, &mut self.data_bytes));
            append_line(&mut self.line, input)?;
            if !self.line.ends_with(b"\n") {
                break;
            }

            let is_empty = self.line == b"\r\n";
            match self.next_line {
                ChunkLine::Size => {
                    let Ok(Status::Complete((_, size))) = httparse::parse_chunk_size(&self.line) else {
                        return Err(Fallback);
                    };
                    self.data_bytes = usize::try_from(size).map_err(|_| Fallback)?;
                    self.next_line = if size == 0 { ChunkLine::Trailer } else { ChunkLine::EndOfData };
                }
                ChunkLine::EndOfData => {
                    require(is_empty)?;
                    self.next_line = ChunkLine::Size;
                }
                ChunkLine::Trailer if is_empty => return Ok(true),
                ChunkLine::Trailer => {}
            }
            self.line.clear();
        }
        Ok(false)
    }
}

fn append_line(buffer: &mut Vec<u8>, input: &mut &[u8]) -> Result<(), Fallback> {
    let line = take_line(input);
    require(buffer.len() + line.len() <= HEAD_BYTES_MAX)?;
    buffer.extend_from_slice(line);
    Ok(())
}
