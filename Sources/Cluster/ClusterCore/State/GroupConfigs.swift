// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import Faults

/// The settings that consumer groups override: Kafka's configuration resource GROUP.
///
/// As in Kafka, settings can precede their group and outlive it. Ids are compared byte by byte.
package struct GroupConfigs: Sendable, Equatable {
    fileprivate struct Entry: Sendable, Equatable {
        var group: String
        var overrides: [TopicOverride]

        func precedes(_ id: String) -> Bool { group.utf8.lexicographicallyPrecedes(id.utf8) }
    }

    // These limits bound the size of a snapshot.
    static let groupsMax = 10_000
    static let idSizeMax = 1024
    private static let overridesMax = 64

    /// Sorted by group id; each has at least one override.
    private var entries: [Entry] = []

    package init() {}

    var isEmpty: Bool { entries.isEmpty }

    /// The ids of the groups with overrides, ascending.
    package var groups: [String] { entries.map(\.group) }

    /// The value that a group has set; `nil` if the default applies.
    package func text(_ key: GroupConfigKey, of group: String) -> String? {
        let override = entries[range(of: group)].first?.overrides.first { $0.name == key.rawValue }
        // The default stands in for a value that only another release accepts.
        return override.flatMap { try? key.parse($0.value) }
    }

    /// The number that a group has set; `nil` if the default applies.
    package func value(_ key: GroupConfigKey, of group: String) -> Int64? {
        text(key, of: group).flatMap { Int64($0) }
    }

    /// The position of a group's entry, or the empty range at which to insert it.
    private func range(of group: String) -> Range<Int> {
        let index = entries.partitionPoint { $0.precedes(group) }
        let isPresent = index < entries.count && entries[index].group.utf8.elementsEqual(group.utf8)
        return index..<(isPresent ? index + 1 : index)
    }

    static func check(id: String) throws(Fault) {
        guard id.isEmpty || id.utf8.count > idSizeMax else { return }
        throw Fault(
            .invalidArgument, "the id of a group with settings must have 1 to \(idSizeMax) bytes")
    }

    /// Applies a change completely, or throws and changes nothing.
    mutating func apply(_ change: GroupConfigChange) throws(Fault) {
        try Self.check(id: change.group)
        let bounds = range(of: change.group)
        let overrides = (entries[bounds].first?.overrides ?? [])
            .merged(set: change.values, reset: change.reset)
        guard !overrides.isEmpty else { return entries.removeSubrange(bounds) }
        guard overrides.count <= Self.overridesMax else {
            throw Fault(.invalidSetting, "a group can have at most \(Self.overridesMax) settings")
        }
        guard !bounds.isEmpty || entries.count < Self.groupsMax else {
            throw Fault(.invalidSetting, "at most \(Self.groupsMax) groups can have settings")
        }
        entries.replaceSubrange(bounds, with: [Entry(group: change.group, overrides: overrides)])
    }
}

// MARK: Bytes in a snapshot

extension GroupConfigs: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        entries = try reader.read()
        guard entries.count <= Self.groupsMax, entries.allSatisfy({ !$0.overrides.isEmpty }),
            zip(entries, entries.dropFirst()).allSatisfy({ $0.precedes($1.group) })
        else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(entries) }
}

extension GroupConfigs.Entry: ByteCodable {
    fileprivate init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        overrides = try reader.readSettings()
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(settings: overrides)
    }
}
