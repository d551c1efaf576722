// SPDX-License-Identifier: Apache-2.0

// Integer and text encodings, checksums, hashes and a random number generator; the lowest module.
//
// `BigEndian` and `Varint` read and write raw memory without allocating. `Checksum` is CRC32C, in
// hardware where available. `SplitMix64` is the generator for everything that must be reproducible.
// `ByteCodable` is the protocol of the control plane's events and payloads, and of their fields.
// `Text/` has base64, hexadecimal digits, JSON and RFC 3339 times, which need no Foundation here.
//
// This module knows no formats of Cordwood. Callers check bounds where the documentation says so; all
// other functions check them.
