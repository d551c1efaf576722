// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Faults

/// The schemas and subjects of the schema registry.
///
/// Invariants: an id has one schema and is not given again; a schema exists exactly as long as a version
/// has it; each reference names an existing version and its id.
package struct RegistryState: Sendable, Equatable {
    /// A version of a subject.
    package struct Usage: Sendable, Equatable {
        package let subject: String
        package let version: Int32

        func precedes(_ other: Usage) -> Bool {
            subject.utf8.elementsEqual(other.subject.utf8)
                ? version < other.version
                : subject.utf8.lexicographicallyPrecedes(other.subject.utf8)
        }
    }

    /// A schema with its id and its versions.
    package struct Entry: Sendable, Equatable {
        package let id: Int32
        package let schema: StoredSchema
        /// Sorted, and never empty.
        package fileprivate(set) var usages: [Usage] = []
    }

    private struct GUIDKey: Sendable, Equatable {
        var guid: UInt128
        var id: Int32

        func precedes(_ other: GUIDKey) -> Bool { (guid, id) < (other.guid, other.id) }
    }

    /// The limit of ``size``, which leaves most of a snapshot to the rest of the state.
    package static let sizeMax = 16 << 20
    /// The number of ids that lost servers may have assigned unknown to the remaining servers.
    static let idGap: Int64 = 10_000
    /// The refusal of a change that was decided on an earlier state; the proposer starts again.
    package static let stale = Fault(.overloaded, "the schema registry has changed meanwhile")

    /// Ascending by id.
    package private(set) var entries: [Entry] = []
    /// Sorted by name; each has a version or a setting.
    package private(set) var subjects: [SchemaSubject] = []
    /// The highest id that was given, skipped or reserved.
    package private(set) var lastID: Int32 = 0
    /// The bytes of all schemas and subjects, with their overhead in memory.
    package private(set) var size = 0
    private var global = SchemaSubject(name: "")
    /// The number of changes.
    private var revision: UInt64 = 0
    private var byGUID: [GUIDKey] = []

    package init() {}

    /// Whether the registry has never changed or skipped an id.
    var isPristine: Bool { revision == 0 && lastID == 0 }

    // MARK: Reading

    package func entry(_ id: Int32) -> Entry? { position(of: id).map { entries[$0] } }

    /// The schema with a GUID; if imported schemas share the GUID, the schema with the lowest id.
    package func entry(guid: UInt128) -> Entry? {
        let usage = byGUID.partitionPoint { $0.guid < guid }
        return usage < byGUID.count && byGUID[usage].guid == guid ? entry(byGUID[usage].id) : nil
    }

    /// A subject, which is empty if it does not exist; for an empty name, the registry's settings.
    package func subject(_ name: String) -> SchemaSubject {
        name.isEmpty ? global : subjects[range(of: name)].first ?? SchemaSubject(name: name)
    }

    /// Whether a version exists and is not soft-deleted.
    package func isLive(_ usage: Usage) -> Bool {
        subject(usage.subject).version(usage.version)?.isDeleted == false
    }

    /// The schemas that reference one of some versions of a subject.
    package func referrers(of subject: String, _ versions: Set<Int32>) -> [Entry] {
        entries.filter { entry in
            entry.schema.references.contains {
                versions.contains($0.version) && $0.subject.utf8.elementsEqual(subject.utf8)
            }
        }
    }

    /// A version that prevents a deletion.
    ///
    /// Soft-deleted versions prevent only a permanent deletion, since their ids stay readable.
    package func obstacle(toDeleting versions: Set<Int32>, of name: String, isPermanent: Bool)
        -> Usage?
    {
        referrers(of: name, versions).flatMap(\.usages).first { usage in
            let isDeletedToo =
                usage.subject.utf8.elementsEqual(name.utf8) && versions.contains(usage.version)
            return !isDeletedToo && (isPermanent || isLive(usage))
        }
    }

    func revisions(of name: String) -> SchemaChange.Revisions {
        SchemaChange.Revisions(subject: subject(name).revision, settings: global.revision)
    }

    private func position(of id: Int32) -> Int? {
        let usage = entries.partitionPoint { $0.id < id }
        return usage < entries.count && entries[usage].id == id ? usage : nil
    }

    /// The position of a subject, or the empty range at which to insert it.
    private func range(of name: String) -> Range<Int> {
        let usage = subjects.partitionPoint { $0.precedes(name) }
        let isPresent = usage < subjects.count && subjects[usage].name.utf8.elementsEqual(name.utf8)
        return usage..<(isPresent ? usage + 1 : usage)
    }

    // MARK: Changing

    /// Throws if subject or settings have changed since a change was decided.
    package func checkRevisions(of change: SchemaChange) throws(Fault) {
        guard change.seen == nil || change.seen == revisions(of: change.subject) else {
            throw Self.stale
        }
    }

    /// Applies a change completely, or throws and changes nothing.
    mutating func apply(_ change: SchemaChange) throws(Fault) {
        try checkRevisions(of: change)
        var changed = subject(change.subject)
        let before = changed.size
        guard changed.name.utf8.count <= SchemaSubject.nameSizeMax else { throw Self.invalid }
        switch change.action {
        case .register(let version, let id, let schema, let isImported):
            try register(version, id, schema, isImported: isImported, in: &changed)
        case .delete(let versions, let isPermanent):
            try delete(Set(versions), isPermanent: isPermanent, in: &changed)
        case .configure(let settings):
            changed.settings = settings
            try requireRoom(for: changed.size - before)
        case .reserve(let id):
            guard changed.name.isEmpty else { throw Self.invalid }
            lastID = max(lastID, id)
        }
        revision &+= 1
        changed.revision = revision
        size += changed.size - before
        guard !changed.name.isEmpty else {
            global = changed
            return
        }
        subjects.replaceSubrange(range(of: changed.name), with: changed.isEmpty ? [] : [changed])
    }

    /// Skips the ids that lost servers may have given.
    mutating func skipIDs() { lastID = Int32(clamping: Int64(lastID) + Self.idGap) }

    private static let invalid = Fault(.invalidArgument, "invalid subject, version or schema id")

    private func requireRoom(for count: Int) throws(Fault) {
        guard count > 0, size + count > Self.sizeMax else { return }
        throw Fault(
            .batchTooLarge,
            "the schema registry is full at \(Self.sizeMax >> 20) MiB; delete versions permanently")
    }

    private mutating func register(
        _ version: Int32, _ asked: Int32, _ new: StoredSchema?, isImported: Bool,
        in subject: inout SchemaSubject
    ) throws(Fault) {
        guard !subject.name.isEmpty, version > 0, asked > 0 else { throw Self.invalid }
        guard subject.version(version) == nil, let schema = new ?? entry(asked)?.schema else {
            throw Self.stale
        }
        for reference in schema.references {
            guard let target = self.subject(reference.subject).version(reference.version),
                target.id == reference.id, isImported || !target.isDeleted
            else { throw Self.stale }
        }
        var id = asked
        if new != nil {
            // Another server may have registered the same schema in another subject.
            guard (isImported ? entry(asked) : entry(guid: schema.guid)) == nil else {
                throw Self.stale
            }
            guard isImported || lastID < .max else {
                throw Fault(.invalidArgument, "the schema ids are exhausted")
            }
            if !isImported { id = max(asked, lastID + 1) }
        }
        let before = subject.size
        subject.versions.insert(
            .init(number: version, id: id), at: subject.range(of: version).lowerBound)
        try requireRoom(for: (new?.size ?? 0) + subject.size - before)
        if let new { insert(Entry(id: id, schema: new)) }
        add(Usage(subject: subject.name, version: version), to: id)
    }

    private mutating func delete(
        _ versions: Set<Int32>, isPermanent: Bool, in subject: inout SchemaSubject
    ) throws(Fault) {
        // An import copies the deletions of its source in any order.
        let isImport = (subject.settings.mode ?? global.settings.mode) == .import && !isPermanent
        guard versions.allSatisfy({ subject.version($0)?.isDeleted == isPermanent }),
            isImport
                || obstacle(toDeleting: versions, of: subject.name, isPermanent: isPermanent) == nil
        else { throw Self.stale }
        for usage in subject.versions.indices
        where versions.contains(subject.versions[usage].number) {
            subject.versions[usage].isDeleted = true
            if isPermanent { remove(subject.versions[usage], of: subject.name) }
        }
        guard isPermanent else { return }
        subject.versions.removeAll { versions.contains($0.number) }
        if subject.versions.isEmpty, !subject.name.isEmpty { subject.settings = .init() }
    }

    private mutating func insert(_ entry: Entry) {
        let key = GUIDKey(guid: entry.schema.guid, id: entry.id)
        entries.insert(entry, at: entries.partitionPoint { $0.id < entry.id })
        byGUID.insert(key, at: byGUID.partitionPoint { $0.precedes(key) })
        size += entry.schema.size
        lastID = max(lastID, entry.id)
    }

    private mutating func add(_ usage: Usage, to id: Int32) {
        guard let index = position(of: id) else {
            preconditionFailure("a version without a schema")
        }
        let position = entries[index].usages.partitionPoint { $0.precedes(usage) }
        entries[index].usages.insert(usage, at: position)
    }

    private mutating func remove(_ version: SchemaSubject.Version, of subject: String) {
        guard let index = position(of: version.id) else {
            preconditionFailure("a version without a schema")
        }
        entries[index].usages.removeAll {
            $0.version == version.number && $0.subject.utf8.elementsEqual(subject.utf8)
        }
        guard entries[index].usages.isEmpty else { return }
        size -= entries.remove(at: index).schema.size
        byGUID.removeAll { $0.id == version.id }
    }
}

// MARK: Bytes in a snapshot

/// A u64 revision, the i32 highest id, the list of schemas, the registry's settings as a subject
/// without a name, and the list of subjects.
extension RegistryState: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        revision = try reader.read()
        lastID = try reader.read()
        entries = try reader.read()
        global = try reader.read()
        subjects = try reader.read()
        try rebuildIndexes()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(revision)
        bytes.write(lastID)
        bytes.write(entries)
        bytes.write(global)
        bytes.write(subjects)
    }

    /// Computes the values that a snapshot omits; refuses a snapshot that breaks an invariant.
    private mutating func rebuildIndexes() throws(ByteReader.Malformed) {
        guard ([0] + entries.map(\.id)).isAscending, entries.last?.id ?? 0 <= lastID,
            global.name.isEmpty, global.versions.isEmpty,
            zip([global] + subjects, subjects).allSatisfy({ $0.precedes($1.name) && !$1.isEmpty })
        else { throw ByteReader.Malformed() }
        for subject in subjects {
            guard ([0] + subject.versions.map(\.number)).isAscending,
                subject.versions.allSatisfy({ position(of: $0.id) != nil })
            else { throw ByteReader.Malformed() }
            for version in subject.versions {
                add(Usage(subject: subject.name, version: version.number), to: version.id)
            }
        }
        let references = entries.flatMap(\.schema.references)
        guard entries.allSatisfy({ !$0.usages.isEmpty }),
            references.allSatisfy({ subject($0.subject).version($0.version)?.id == $0.id })
        else { throw ByteReader.Malformed() }
        byGUID = entries.map { GUIDKey(guid: $0.schema.guid, id: $0.id) }.sorted { $0.precedes($1) }
        size = entries.reduce(0) { $0 + $1.schema.size } + subjects.reduce(0) { $0 + $1.size }
    }
}

/// An i32 id and the schema.
extension RegistryState.Entry: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        id = try reader.read()
        schema = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(id)
        bytes.write(schema)
    }
}
