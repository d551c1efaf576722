// SPDX-License-Identifier: Apache-2.0

// These types are part of this library's interface, but declared in a module shared with the
// server.
@_exported public import enum Records.Isolation
@_exported public import struct Records.Offset
@_exported public import struct Records.Record
@_exported public import struct Records.Timestamp

extension Record {
    /// A record whose key and value are text, stored as UTF-8.
    ///
    /// - Parameters:
    ///   - value: The content.
    ///   - key: Records with equal keys go to the same partition.
    ///   - headers: Names and values, in order.
    ///   - timestamp: The time of the record; the time of sending when omitted.
    public init(
        _ value: String, key: String? = nil, headers: KeyValuePairs<String, String> = [:],
        timestamp: Timestamp = .none
    ) {
        self.init(
            key: key.map { [UInt8]($0.utf8) }, value: [UInt8](value.utf8),
            headers: headers.map { Header($0.key, [UInt8]($0.value.utf8)) }, timestamp: timestamp)
    }
}
