// SPDX-License-Identifier: Apache-2.0

/// An argument of the form `name=value`.
package struct NameAndValue: Equatable {
    package var name: String
    package var value: String

    /// Splits an argument at its first `=`; `nil` if there is none, or if the name is empty.
    ///
    /// Splits bytes: as a `Character`, the `=` would merge with a combining mark after it.
    package init?(_ text: String) {
        let bytes = text.utf8
        guard let equals = bytes.firstIndex(of: UInt8(ascii: "=")), equals > bytes.startIndex else {
            return nil
        }
        name = String(decoding: bytes[..<equals], as: UTF8.self)
        value = String(decoding: bytes[equals...].dropFirst(), as: UTF8.self)
    }
}
