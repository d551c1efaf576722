// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A request to change a subject of the schema registry, or the registry's settings.
///
/// ```
/// kind content, after: text subject; u8 0, or 1 and the u64 revisions of subject and registry settings
///  96  register: i32 version, i32 id, u8 1 if imported; u8 0, or 1 and the schema
///  97  delete: u8 1 if permanent, list of i32 versions
///  98  configure: the settings
/// 150  reserve: the highest i32 id
/// ```
///
/// The proposer parses the schema and checks its compatibility.
public struct SchemaChange: Sendable, Equatable {
    package enum Action: Sendable, Equatable {
        /// Adds a version with a new schema; without `schema`, with the existing schema `id`.
        ///
        /// Unless it is imported, a new schema gets the first free id from `id` on.
        case register(version: Int32, id: Int32, schema: StoredSchema?, isImported: Bool)
        case delete(versions: [Int32], isPermanent: Bool)
        case configure(SchemaSubject.Settings)
        /// Keeps all ids up to one from new schemas; only an import can still use them.
        case reserve(upTo: Int32)
    }

    /// The revisions that the proposer has seen.
    struct Revisions: Sendable, Equatable {
        var subject: UInt64
        var settings: UInt64
    }

    /// Empty for the settings of the registry.
    package let subject: String
    package private(set) var action: Action
    /// `nil` if the proposer has compared the revisions itself.
    private(set) var seen: Revisions?

    /// A change that is refused if the subject or the registry's settings change after `state`.
    package init(_ action: Action, of subject: String, in state: RegistryState) {
        self.subject = subject
        self.action = action
        seen = state.revisions(of: subject)
    }

    /// The feature level that the event needs, and the name of its feature.
    package var requirement: (level: UInt16, feature: String) {
        switch action {
        case .reserve: (ClusterState.schemaOptionsLevel, "reserving schema ids")
        case .configure(let settings) where !settings.options.isEmpty:
            (ClusterState.schemaOptionsLevel, "this setting of the schema registry")
        default: (ClusterState.schemasLevel, "the schema registry")
        }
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
}

extension SchemaChange: ByteCodable {
    enum Kind: UInt8, ByteCodable {
        case register = 96
        case delete = 97
        case configure = 98
        case reserve = 150
    }

    private var kind: Kind {
        switch action {
        case .register: .register
        case .delete: .delete
        case .configure: .configure
        case .reserve: .reserve
        }
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let kind = try reader.read(Kind.self)
        subject = try reader.read()
        seen = try reader.read()
        switch kind {
        case .register:
            let version = try reader.read(Int32.self)
            let id = try reader.read(Int32.self)
            let isImported = try reader.read(Bool.self)
            let schema = try reader.read(StoredSchema?.self)
            action = .register(version: version, id: id, schema: schema, isImported: isImported)
        case .delete:
            let isPermanent = try reader.read(Bool.self)
            action = .delete(versions: try reader.read(), isPermanent: isPermanent)
        case .configure:
            action = .configure(try reader.read())
        case .reserve:
            action = .reserve(upTo: try reader.read())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(kind)
        bytes.write(subject)
        bytes.write(seen)
        switch action {
        case .register(let version, let id, let schema, let isImported):
            bytes.write(version)
            bytes.write(id)
            bytes.write(isImported)
            bytes.write(schema)
        case .delete(let versions, let isPermanent):
            bytes.write(isPermanent)
            bytes.write(versions)
        case .configure(let settings):
            bytes.write(settings)
        case .reserve(let id):
            bytes.write(id)
        }
    }
}

extension SchemaChange.Revisions: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        subject = try reader.read()
        settings = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(subject)
        bytes.write(settings)
    }
}
