// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A request to change a subject of the schema registry, or the registry's settings.
///
/// ```
/// kind content, after: text subject; u8 0, or 1 and the u64 revisions of subject and registry settings
///  96  register: i32 version, i32 id, u8 1 if imported; u8 0, or 1 and the schema
///  97  delete: u8 1 if permanent, list of i32 versions
///  98  configure: the settings
/// ```
///
/// The proposer parses and compares. The event needs ``ClusterState/schemasLevel``.
public struct SchemaChange: Sendable, Equatable {
    package enum Action: Sendable, Equatable {
        /// Adds a version with a new schema, or with the existing one of the id.
        ///
        /// Unless it is imported, a new schema gets the next free id from this one on.
        case register(version: Int32, id: Int32, schema: StoredSchema?, isImported: Bool)
        case delete(versions: [Int32], isPermanent: Bool)
        case configure(SchemaSubject.Settings)
    }

    /// The revisions that the proposer has seen.
    struct Revisions: Sendable, Equatable {
        var subject: UInt64
        var settings: UInt64
    }

    static let kinds: ClosedRange<UInt8> = 96...98

    /// Empty for the settings of the registry.
    package let subject: String
    package private(set) var action: Action
    /// `nil` if the proposer has compared them itself.
    private(set) var seen: Revisions?

    /// A change that is refused unless subject and settings are still as in a state.
    package init(_ action: Action, of subject: String, in state: RegistryState) {
        self.subject = subject
        self.action = action
        seen = state.revisions(of: subject)
    }

    /// The change for a server that is the only proposer, and has checked it against its state.
    ///
    /// It names its id and no revisions, so it keeps its meaning if earlier events are lost.
    package func settled(in state: RegistryState, idsUpTo used: Int32) -> SchemaChange {
        var change = self
        change.seen = nil
        if case .register(let version, _, let schema?, false) = action {
            let id = Int32(clamping: Int64(max(used, state.lastID)) + 1)
            change.action = .register(version: version, id: id, schema: schema, isImported: false)
        }
        return change
    }

    func append(to bytes: inout [UInt8]) {
        var content: [UInt8] = []
        switch action {
        case .register(let version, let id, let schema, let isImported):
            bytes.append(96)
            content.appendBigEndian(version)
            content.appendBigEndian(id)
            content += [isImported ? 1 : 0, schema == nil ? 0 : 1]
            schema?.append(to: &content)
        case .delete(let versions, let isPermanent):
            bytes.append(97)
            content.append(isPermanent ? 1 : 0)
            content.appendList(versions) { $1.appendBigEndian($0) }
        case .configure(let settings):
            bytes.append(98)
            settings.append(to: &content)
        }
        bytes.appendText(subject)
        bytes.append(seen == nil ? 0 : 1)
        if let seen {
            bytes.appendBigEndian(seen.subject)
            bytes.appendBigEndian(seen.settings)
        }
        bytes += content
    }

    init(kind: UInt8, _ reader: inout ByteReader) throws(ByteReader.Malformed) {
        subject = try reader.text()
        if try reader.flag() {
            seen = Revisions(subject: try reader.integer(), settings: try reader.integer())
        }
        switch kind {
        case 96:
            let (version, id) = (try reader.integer(Int32.self), try reader.integer(Int32.self))
            let isImported = try reader.flag()
            let schema = try reader.flag() ? try StoredSchema(&reader) : nil
            action = .register(version: version, id: id, schema: schema, isImported: isImported)
        case 97:
            let isPermanent = try reader.flag()
            let versions: [Int32] = try reader.list { reader throws(ByteReader.Malformed) in
                try reader.integer()
            }
            action = .delete(versions: versions, isPermanent: isPermanent)
        default: action = .configure(try SchemaSubject.Settings(&reader))
        }
    }
}
