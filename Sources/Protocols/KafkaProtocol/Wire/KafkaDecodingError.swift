// SPDX-License-Identifier: Apache-2.0

/// The error for bytes that are not a valid message.
public struct KafkaDecodingError: Error, Sendable, Equatable {
    /// The kind of error.
    public enum Reason: Sendable, Equatable {
        /// The message is truncated.
        case cutShort
        /// A length or count is negative, or exceeds the remaining bytes.
        case badLength(Int64)
        /// A field that must not be null is null.
        case unexpectedNull
        /// A varint is too long or too large.
        case badVarint
        /// A string is not UTF-8.
        case badText
        /// A tagged field has the wrong length, or the tags are not in order.
        case badTag
        /// The decoded message would take too much memory for its size.
        case tooManyElements
    }

    public var reason: Reason
    /// The position in the message, in bytes.
    public var position: Int
}

extension KafkaDecodingError: CustomStringConvertible {
    public var description: String { "\(text) at byte \(position)" }

    private var text: String {
        switch reason {
        case .cutShort: "it is truncated"
        case .badLength(let length): "invalid length \(length)"
        case .unexpectedNull: "null in a non-nullable field"
        case .badVarint: "varint too long"
        case .badText: "invalid UTF-8 string"
        case .badTag: "tagged field with an invalid length or order"
        case .tooManyElements: "too many elements for the request size"
        }
    }
}
