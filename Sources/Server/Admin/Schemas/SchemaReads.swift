// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import ClusterCore
internal import Records
internal import Registry

/// The requests that read subjects and schemas.
struct SchemaReads {
    private let call: SchemaCall
    private let includesDeleted: Bool

    init(_ call: SchemaCall) {
        self.call = call
        includesDeleted = ["deleted", "deletedOnly", "deletedAsNegative"].contains(where: call.flag)
    }

    private var prefix: String { SubjectName.plain(call.values("subjectPrefix").last ?? "") }

    // MARK: Schemas

    func schema() async throws -> JSON {
        let tag = try call.tag
        return try await call.schemas.read(call.flag("fetchMaxId") ? .latest : .any) {
            reader throws(RegistryError) in
            let entry = try reader.entry(tag)
            let json = try await call.json(of: entry.schema, id: entry.id)
            guard call.flag("fetchMaxId") else { return json }
            let highest = JSON.Member("maxId", .number(Int(reader.state.lastID)))
            return .object((json.asObject ?? []) + [highest])
        }
    }

    /// The id of a GUID in each context.
    func idsOfGUID() async throws -> JSON {
        let tag = try call.tag
        do {
            let id = try await call.schemas.read(.any) { reader throws(RegistryError) in
                try reader.entry(tag).id
            }
            return .array([.members(["context": .string("."), "id": .number(Int(id))])])
        } catch {
            guard error.isAbsence else { throw error }
            return .array([])
        }
    }

    func schemas() async throws -> JSON {
        let reader = try await call.schemas.read(.latest) { $0 }
        let all = reader.subjects(withPrefix: prefix, includingDeleted: includesDeleted).flatMap {
            subject in
            (includesDeleted ? subject.versions : subject.liveVersions)
                .suffix(call.flag("latestOnly") ? 1 : .max).map { (subject: subject.name, $0) }
        }
        var list = [JSON]()
        var size = 0
        for version in try call.page(all) {
            let id = version.1.id
            list.append(try await call.json(of: reader.state[id].schema, id: id, as: version))
            size += list[list.count - 1].text.utf8.count
            guard size <= call.listSizeMax || list.count == 1 else {
                throw RegistryError(
                    .tooLarge, "the list exceeds \(call.listSizeMax) bytes; use offset and limit")
            }
        }
        return .array(list)
    }

    /// The subjects that have a schema, or their versions.
    func subjectsWithSchema(withVersions: Bool) async throws -> JSON {
        let tag = try call.tag
        let uses = try await call.schemas.read(.latest) { reader throws(RegistryError) in
            reader.usages(of: try reader.entry(tag), includingDeleted: includesDeleted)
        }
        var seen: Set<[UInt8]> = []
        let listed = uses.filter { withVersions || seen.insert(Array($0.subject.utf8)).inserted }
        return .array(
            try call.page(listed).map {
                withVersions
                    ? .members([
                        "subject": .string($0.subject), "version": .number(Int($0.version)),
                    ])
                    : .string($0.subject)
            })
    }

    // MARK: Subjects

    func subjects() async throws -> JSON {
        let subjects = try await call.schemas.read(.latest) {
            $0.subjects(withPrefix: prefix, includingDeleted: includesDeleted)
        }
        let listed = subjects.filter { !call.flag("deletedOnly") || $0.liveVersions.isEmpty }
        return .array(try call.page(listed).map { .string($0.name) })
    }

    func versions() async throws -> JSON {
        let versions = try await call.schemas.read(.latest) { reader throws(RegistryError) in
            try reader.versions(of: call.subject, includingDeleted: includesDeleted)
        }
        let listed = versions.filter { !call.flag("deletedOnly") || $0.isDeleted }
        let negates = call.flag("deletedAsNegative") && !call.flag("deletedOnly")
        return .array(
            try call.page(listed).map {
                .number(Int(negates && $0.isDeleted ? -$0.number : $0.number))
            })
    }

    func version() async throws -> JSON {
        let name = try call.version ?? .latest
        return try await call.schemas.read(name == .latest ? .latest : .any) {
            reader throws(RegistryError) in
            try await json(
                of: try reader.version(name, of: call.subject, includingDeleted: includesDeleted),
                reader)
        }
    }

    /// The latest version whose metadata has all given properties.
    func latestWithMetadata() async throws -> JSON {
        let wanted = Array(zip(call.values("key"), call.values("value")))
        return try await call.schemas.read(.latest) { reader throws(RegistryError) in
            let version = try reader.versions(of: call.subject, includingDeleted: includesDeleted)
                .last {
                    let properties = reader.state[$0.id].schema.metadataJSON?["properties"]
                    return wanted.allSatisfy { properties?[$0]?.asString == $1 }
                }
            guard let version else { throw RegistryError(.schemaNotFound, "Schema not found") }
            return try await json(of: version, reader)
        }
    }

    /// The ids of the schemas that reference a version.
    func referrers() async throws -> JSON {
        let name = try call.version ?? .latest
        let ids = try await call.schemas.read(.latest) { reader throws(RegistryError) in
            let version = try reader.version(name, of: call.subject, includingDeleted: true)
            return reader.state.referrers(of: call.subject, [version.number])
                .filter { !reader.usages(of: $0, includingDeleted: includesDeleted).isEmpty }.map(
                    \.id)
        }
        return .array(try call.page(ids).map { .number(Int($0)) })
    }

    func lookup() async throws -> JSON {
        let (version, schema) = try await call.schemas.find(
            SchemaRequest(call.body), in: call.subject, includingDeleted: includesDeleted,
            normalizes: call.flag("normalize"))
        return try await call.json(of: schema, id: version.id, as: (call.subject, version))
    }

    func compatibility() async throws -> JSON {
        let conflicts = try await call.schemas.conflicts(
            of: SchemaRequest(call.body), with: call.subject, version: call.version)
        return .members([
            "is_compatible": .bool(conflicts.isEmpty),
            "messages": call.flag("verbose") ? .texts(conflicts) : nil,
        ])
    }

    private func json(of version: SchemaSubject.Version, _ reader: RegistryReader)
        async throws(RegistryError) -> JSON
    {
        try await call.json(
            of: reader.state[version.id].schema, id: version.id, as: (call.subject, version))
    }
}
