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

    /// The approximate size in the log, in bytes.
    var size: Int { key.count + (value?.count ?? 0) + 16 }
}
