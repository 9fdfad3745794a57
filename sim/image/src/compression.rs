//! Decompresses gzip and zstd. The first bytes decide, because `docker save` archives have no media types.

use std::io::{self, BufRead, BufReader, Read};

use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

use crate::error::{Error, Result};

#[derive(Clone, Copy)]
pub(crate) enum Compression {
    Gzip,
    Zstd,
    Unsupported(&'static str),
}

impl Compression {
    pub(crate) fn detect(start: &[u8]) -> Option<Self> {
        match start {
            [0x1f, 0x8b, 8, ..] => Some(Self::Gzip),
            // The second pattern starts a skippable frame.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Some(Self::Zstd),
            [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Some(Self::Unsupported("xz")),
            [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => Some(Self::Unsupported("bzip2")),
            _ => None,
        }
    }
}

/// The decompressed content of a file, which may also be uncompressed.
pub(crate) fn decompress<'a>(file: &'a mut dyn Read) -> Result<Box<dyn Read + 'a>> {
    let mut input = BufReader::with_capacity(1 << 16, file);
    match Compression::detect(input.fill_buf().map_err(Error::damaged)?) {
        None => Ok(Box::new(input)),
        Some(Compression::Gzip) => Ok(Box::new(MultiGzDecoder::new(input))),
        Some(Compression::Zstd) => Ok(Box::new(ZstdFrames { input, frame: FrameDecoder::new() })),
        Some(Compression::Unsupported(name)) => Err(Error::new(
            format!("{name} compression is not supported"),
            "Use gzip, zstd or no compression",
        )),
    }
}

/// Reads all frames of a stream. `ruzstd`'s own reader stops after the first, and `zstd:chunked` layers have many.
struct ZstdFrames<R> {
    input: R,
    frame: FrameDecoder,
}

impl<R: BufRead> ZstdFrames<R> {
    /// Starts the next frame that has data. Returns false at the end of the input.
    fn next_frame(&mut self) -> io::Result<bool> {
        while !self.input.fill_buf()?.is_empty() {
            match self.frame.reset(&mut self.input) {
                Ok(()) => return Ok(true),
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    length,
                    ..
                })) => {
                    io::copy(&mut self.input.by_ref().take(length.into()), &mut io::sink())?;
                }
                Err(error) => return Err(io::Error::other(error)),
            }
        }
        Ok(false)
    }
}

impl<R: BufRead> Read for ZstdFrames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 {
            if self.frame.is_finished() && !self.next_frame()? {
                return Ok(0);
            }
            let one_block = BlockDecodingStrategy::UptoBlocks(1);
            self.frame.decode_blocks(&mut self.input, one_block).map_err(io::Error::other)?;
        }
        self.frame.read(buffer)
    }
}
