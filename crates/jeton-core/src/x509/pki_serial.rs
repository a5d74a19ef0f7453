//! A certificate of the installer's PKI, and its serial number. Pure.

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use thiserror::Error;

use crate::text::hex;
use crate::token::{UnixSeconds, UserName};

/// The most bytes of a serial number. Source: RFC 5280, section 4.1.2.2.
const LEN_MAX: usize = 20;

/// The serial number of a certificate. Leading zeros do not count.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub struct PkiSerial([u8; LEN_MAX]);

/// The error for text that is not a [`PkiSerial`].
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("not a serial number: expected 1 to 40 hexadecimal digits")]
pub struct PkiSerialError;

impl PkiSerial {
    /// Reads a big-endian number. Returns `None` if the number needs more than 20 bytes.
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let bytes = without_leading_zeros(bytes);
        let mut padded = [0; LEN_MAX];
        padded.get_mut(LEN_MAX.checked_sub(bytes.len())?..)?.copy_from_slice(bytes);
        Some(Self(padded))
    }

    /// Reads the name of a file in the directory of `crl-verify DIR dir`, which is a decimal number.
    #[doc(hidden)]
    #[must_use]
    pub fn from_decimal(text: &str) -> Option<Self> {
        let mut number = [0; LEN_MAX];
        for digit in text.chars() {
            let mut carry = digit.to_digit(10)?;
            for byte in number.iter_mut().rev() {
                carry += u32::from(*byte) * 10;
                *byte = u8::try_from(carry % 256).ok()?;
                carry /= 256;
            }
            if carry > 0 {
                return None;
            }
        }
        (!text.is_empty()).then_some(Self(number))
    }

    /// Returns the name under which the certificate with this number and `common_name` is listed until
    /// it has an owner: the common name or, if that is no user name, `pki-SERIAL`.
    #[must_use]
    pub fn listed_name(&self, common_name: &str) -> UserName {
        UserName::new(common_name).unwrap_or_else(|_| {
            let name = format!("pki-{}", hex::lower(self.as_bytes()));
            #[expect(clippy::expect_used, reason = "it has at most 44 letters, digits and hyphens")]
            UserName::new(name).expect("a valid name")
        })
    }

    /// Returns the number in big-endian order, without leading zeros. Zero has one byte.
    #[must_use]
    pub const fn as_bytes(&self) -> &[u8] {
        without_leading_zeros(&self.0)
    }
}

const fn without_leading_zeros(mut bytes: &[u8]) -> &[u8] {
    while let [0, rest @ ..] = bytes
        && !rest.is_empty()
    {
        bytes = rest;
    }
    bytes
}

/// The order of the numbers. A derived order would call `memcmp` at each step of a search in a CRL.
impl Ord for PkiSerial {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let number = |Self([a, b, c, d, low @ ..]): &Self| {
            (u32::from_be_bytes([*a, *b, *c, *d]), u128::from_be_bytes(*low))
        };
        number(self).cmp(&number(other))
    }
}

impl PartialOrd for PkiSerial {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Writes the number as OpenSSL's `index.txt` has it.
impl fmt::Display for PkiSerial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&hex::upper(self.as_bytes()))
    }
}

impl FromStr for PkiSerial {
    type Err = PkiSerialError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let bytes = hex::parse_number(&text.replace(':', "")).ok_or(PkiSerialError)?;
        Self::from_bytes(&bytes).ok_or(PkiSerialError)
    }
}

impl Serialize for PkiSerial {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(self)
        } else {
            self.0.serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for PkiSerial {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if from.is_human_readable() {
            String::deserialize(from)?.parse().map_err(de::Error::custom)
        } else {
            Deserialize::deserialize(from).map(Self)
        }
    }
}

/// A client certificate of the installer's PKI.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct PkiDevice {
    /// The serial number.
    pub serial: PkiSerial,
    /// The owner or, without one, its [listed name](PkiSerial::listed_name).
    pub user: UserName,
    /// The first second at which the certificate is no longer valid.
    pub not_after: UnixSeconds,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_spelling_of_a_number_gives_the_same_serial() {
        let longest = "F".repeat(40);
        for (text, printed) in [
            ("a1b", "0A1B"),
            ("00:0a:1B", "0A1B"),
            ("0", "00"),
            ("100", "0100"),
            (&format!("00{longest}"), &longest),
        ] {
            assert_eq!(text.parse::<PkiSerial>().unwrap().to_string(), printed);
        }
    }

    /// Stored tables are sorted in this order.
    #[test]
    fn serials_have_the_order_of_their_bytes() {
        let with_byte =
            |at: usize, byte| PkiSerial(std::array::from_fn(|i| if i == at { byte } else { 0 }));
        let all: Vec<_> =
            (0..LEN_MAX).flat_map(|at| [1, 0xff].map(|byte| with_byte(at, byte))).collect();
        for left in &all {
            for right in &all {
                assert_eq!(left.cmp(right), left.0.cmp(&right.0), "{left} {right}");
            }
        }
    }

    #[test]
    fn rejects_other_text_and_numbers_of_more_than_20_bytes() {
        for text in ["", ":", "+1", "0x1", "G", "\u{e4}", &"1".repeat(41)] {
            assert_eq!(text.parse::<PkiSerial>(), Err(PkiSerialError), "{text}");
        }
    }
}
