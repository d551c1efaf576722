// SPDX-License-Identifier: Apache-2.0

package import Records

/// A record of a coordinator's log; it replaces earlier facts with the same key.
package struct Fact: Sendable, Equatable {
    package var key: [UInt8]
    /// `nil` deletes the key.
    package var value: [UInt8]?

    package init(key: [UInt8], value: [UInt8]?) {
        self.key = key
        self.value = value
    }

    /// The fact in a record of the log.
    package init(_ record: Record) { self.init(key: record.key ?? [], value: record.value) }

    /// The group or the transactional id that the fact is about, which decides its log in a cluster.
    ///
    /// Each key begins with a version, a kind, and this text after its u16 length.
    package var subject: String {
        let length = key.dropFirst(2).prefix(2).reduce(0) { $0 << 8 | Int($1) }
        return String(decoding: key.dropFirst(4).prefix(length), as: UTF8.self)
    }

    /// The approximate size in the log, in bytes.
    var size: Int { key.count + (value?.count ?? 0) + 16 }
}
