// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Testing

/// Checks that an event has exactly these bytes, is decoded from them, and is refused when truncated.
///
/// White space in `hex` is ignored.
func expectBytes(
    of event: ClusterEvent, _ hex: String, sourceLocation: SourceLocation = #_sourceLocation
) {
    let bytes = event.encoded
    #expect(Hexadecimal.text(bytes) == hex.filter(\.isHexDigit), sourceLocation: sourceLocation)
    #expect(ClusterEvent(bytes) == event, sourceLocation: sourceLocation)
    let acceptedSizes = bytes.indices.filter { ClusterEvent(Array(bytes[..<$0])) != nil }
    #expect(acceptedSizes == [], sourceLocation: sourceLocation)
}

/// The 32 digits of a 128-bit id with a small value.
func idHex(_ value: UInt128) -> String { Hexadecimal.text(value, digits: 32) }
