// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// Copies what another registry has and this one lacks.
struct SchemaImport {
    struct Result {
        var subjectCount = 0
        var copiedCount = 0
        /// One line for each subject that was refused.
        var failures: [String] = []
    }

    /// The depth of references, which the server limits too.
    private static let depthMax = 500

    private let source: SourceRegistry
    private let client: CordwoodClient
    /// The versions that were copied or compared, by subject.
    private var known: [String: Set<Int32>] = [:]
    private var result = Result()

    init(from source: SourceRegistry, to client: CordwoodClient) {
        self.source = source
        self.client = client
    }

    /// Sets IMPORT mode, once the source has answered.
    func begin(isForced: Bool) async throws {
        _ = try await source.get(["subjects"], required: true)
        let isCopy = isForced ? true : try await hasOnlyCopies()
        do {
            try await setMode("IMPORT", isForced: isCopy)
        } catch var error as CordwoodError where error.code == .invalidArgument && !isCopy {
            error.hint = "Add --force if their ids and versions do not collide with the source's."
            throw error
        }
    }

    /// Whether the latest version of each subject here is the source's, as after an earlier import.
    private func hasOnlyCopies() async throws -> Bool {
        for subject in try await client.allSubjects(includingDeleted: false) {
            guard let latest = subject.versions.last else { continue }
            let found = try await source.get(
                ["subjects", subject.name, "versions", "\(latest.version)"], deleted: true)
            guard found?["id"]?.asInteger == Int(latest.id) else { return false }
        }
        return true
    }

    func finish() async throws { try await setMode("READWRITE", isForced: false) }

    mutating func run() async throws -> Result {
        let subjects =
            try await source.get(["subjects"], deleted: true, required: true)?.asStrings ?? []
        result = Result(subjectCount: subjects.count)
        for subject in subjects {
            do {
                try await copy(subject)
            } catch let error as CordwoodError where error.code == .invalidArgument {
                result.failures.append("\(subject): \(error.message)")
            } catch let fault as Fault where fault.code == .invalidArgument {
                result.failures.append("\(subject): \(fault.message)")
            }
        }
        try await copySettings(of: try await client.describeSubject(""))
        return result
    }

    private mutating func copy(_ subject: String) async throws {
        // In this order, a version that is added in between does not look deleted.
        let all = try await versions(of: subject, deleted: true)
        let live = Set(try await versions(of: subject, deleted: false))
        // After a permanent deletion, the source gives its highest numbers again.
        if let highest = known[subject]?.intersection(all).max() { known[subject]?.remove(highest) }
        for version in all { try await copy(subject, version, depth: 0) }
        let own = try await client.describeSubject(subject)
        for version in own.versions
        where !version.deleted && all.contains(version.version) && !live.contains(version.version) {
            var request = Cordwood_V1_DeleteSchemaRequest()
            request.subject = subject
            request.version = version.version
            try await client.call(request)
        }
        try await copySettings(of: own)
    }

    /// Copies a version after its references.
    private mutating func copy(_ subject: String, _ version: Int32, depth: Int) async throws {
        guard known[subject]?.contains(version) != true,
            let found = try await source.get(
                ["subjects", subject, "versions", "\(version)"], deleted: true)
        else { return }
        guard depth < Self.depthMax else {
            throw Fault(.invalidArgument, "the references form a cycle")
        }
        try Self.refuseRules(in: found, "ruleSet")
        var request = Cordwood_V1_RegisterSchemaRequest()
        (request.subject, request.version, request.schema) = (
            subject, version, Self.schema(in: found)
        )
        for reference in request.schema.references {
            try await copy(reference.subject, reference.version, depth: depth + 1)
        }
        if try await client.call(request).isNew { result.copiedCount += 1 }
        known[subject, default: []].insert(version)
    }

    private func copySettings(of own: Cordwood_V1_Subject) async throws {
        let config =
            try await source.get(own.name.isEmpty ? ["config"] : ["config", own.name]) ?? .null
        try Self.refuseRules(in: config, "defaultRuleSet", "overrideRuleSet")
        var request = Cordwood_V1_ConfigureSubjectRequest()
        request.subject = own.name
        let level = config["compatibilityLevel"]?.asString ?? ""
        if level != (own.isLevelSet ? own.level : "") { request.level = level }
        if let normalizes = config["normalize"]?.asBool, normalizes != own.normalize {
            request.normalize = normalizes
        }
        if request.hasLevel || request.hasNormalize {
            try await client.call(request)
        }
    }

    private func versions(of subject: String, deleted: Bool) async throws -> [Int32] {
        let list = try await source.get(["subjects", subject, "versions"], deleted: deleted)
        return list?.asArray?.compactMap { $0.asInteger.flatMap(Int32.init(exactly:)) } ?? []
    }

    private func setMode(_ mode: String, isForced: Bool) async throws {
        var request = Cordwood_V1_ConfigureSubjectRequest()
        (request.mode, request.force) = (mode, isForced)
        try await client.call(request)
    }

    private static func schema(in json: JSON) -> Cordwood_V1_Schema {
        func number(_ value: JSON?) -> Int32 { Int32(clamping: value?.asInteger ?? 0) }
        var schema = Cordwood_V1_Schema()
        (schema.type, schema.text) = (
            json["schemaType"]?.asString ?? "", json["schema"]?.asString ?? ""
        )
        (schema.id, schema.guid) = (number(json["id"]), json["guid"]?.asString ?? "")
        if let metadata = json["metadata"], metadata != .null { schema.metadata = metadata.text }
        schema.references = (json["references"]?.asArray ?? []).map { item in
            var reference = Cordwood_V1_SchemaReference()
            (reference.name, reference.subject) = (
                item["name"]?.asString ?? "", item["subject"]?.asString ?? ""
            )
            reference.version = number(item["version"])
            return reference
        }
        return schema
    }

    private static func refuseRules(in json: JSON, _ names: String...) throws(Fault) {
        guard names.contains(where: { json[$0]?.isBlank == false }) else { return }
        throw Fault(
            .invalidArgument, "rule sets are not supported, and dropping one could expose data")
    }
}
