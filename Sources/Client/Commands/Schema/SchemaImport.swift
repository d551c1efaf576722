// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// Copies what another registry has and this one lacks.
///
/// Each version of the source is copied, or named in the report with its id reserved.
struct SchemaImport {
    /// The outcome of one pass over the source.
    struct Report {
        var subjectCount = 0
        var copiedCount = 0
        /// One line for each thing whose absence keeps the import from finishing.
        var failures: [String] = []
        /// One line for each other difference from the source.
        var notes: [String] = []
        /// Whether no new schema can get an id that the source has given.
        var areIDsReserved = true
    }

    private struct Version: Hashable {
        var subject: String
        var number: Int32
    }

    /// The state of one pass.
    private struct Pass {
        var report = Report()
        /// Each version is tried once, which also ends a cycle of references.
        var tried: Set<Version> = []
        var hasAskedForLastID = false
        /// Whether the highest id of the source is known, even if some versions cannot be read.
        var knowsLastID = false
        var hasUnreadVersions = false
    }

    private let source: SourceRegistry
    private let client: CordwoodClient
    /// The highest id of the source, as the user states it.
    private let statedLastID: Int32?
    private var reservation: IDReservation
    /// The versions that were copied or compared, by subject.
    private var known: [String: Set<Int32>] = [:]
    /// The ids of the schemas that were checked, with the reason if one does not parse.
    private var problems: [Int32: String] = [:]
    private var pass = Pass()

    init(from source: SourceRegistry, lastID: Int32?, to client: CordwoodClient) {
        self.source = source
        self.client = client
        statedLastID = lastID
        reservation = IDReservation(at: client)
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
                ["subjects", subject.name, "versions", "\(latest.version)"], with: "deleted")
            guard found?["id"]?.asInteger == Int(latest.id) else { return false }
        }
        return true
    }

    func finish() async throws { try await setMode("READWRITE", isForced: false) }

    mutating func run() async throws -> Report {
        let listed = try await source.get(["subjects"], with: "deleted", required: true)
        let subjects = listed?.asStrings ?? []
        pass = Pass(report: Report(subjectCount: subjects.count), knowsLastID: statedLastID != nil)
        if let statedLastID { try await reservation.reserve(upTo: statedLastID) }
        for subject in subjects {
            do {
                try await copy(subject)
            } catch {
                try noteFailure(of: subject, error)
            }
        }
        do {
            try await copySettings(of: try await client.describeSubject(""))
        } catch {
            try noteFailure(of: "the registry", error)
        }
        if let failure = reservation.failure { pass.report.failures.append(failure) }
        pass.report.areIDsReserved =
            reservation.failure == nil && (pass.knowsLastID || !pass.hasUnreadVersions)
        return pass.report
    }

    private mutating func copy(_ subject: String) async throws {
        // In this order, a version that is added in between does not look deleted.
        let all = try await versions(of: subject, deleted: true)
        let live = Set(try await versions(of: subject, deleted: false))
        // After a permanent deletion, the source gives its highest numbers again.
        if let highest = known[subject]?.intersection(all).max() { known[subject]?.remove(highest) }
        for number in all { try await attempt(Version(subject: subject, number: number)) }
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

    /// Copies a version after its references, or reports it.
    private mutating func attempt(_ version: Version) async throws {
        guard known[version.subject]?.contains(version.number) != true,
            pass.tried.insert(version).inserted
        else { return }
        var label = "\(version.subject), version \(version.number)"
        var id: Int32?
        do {
            let found = try await read(version)
            let schema = Self.schema(in: found)
            id = schema.id
            label += ", id \(schema.id)"
            try await reserveAllIDs(askingAt: schema.id)
            try await copy(schema, as: version, hasRules: found["ruleSet"]?.isBlank == false)
            if let problem = problems[schema.id], !problem.isEmpty {
                pass.report.notes.append("\(label): copied, but not used to decode; \(problem)")
            }
        } catch {
            try noteFailure(of: label, error)
            if let id { try await reservation.reserve(upTo: id) }
        }
    }

    private mutating func copy(_ schema: Cordwood_V1_Schema, as version: Version, hasRules: Bool)
        async throws
    {
        guard !hasRules else {
            throw Fault(
                .invalidArgument, "rule sets are not supported, and dropping one could expose data")
        }
        for reference in schema.references where reference.version > 0 {
            try await attempt(Version(subject: reference.subject, number: reference.version))
        }
        var request = Cordwood_V1_RegisterSchemaRequest()
        request.subject = version.subject
        request.version = version.number
        request.schema = schema
        if try await client.call(request).isNew { pass.report.copiedCount += 1 }
        reservation.noteImport(of: schema.id)
        if problems[schema.id] == nil {
            var check = Cordwood_V1_GetSchemaRequest()
            check.id = schema.id
            check.check = true
            problems[schema.id] = try await client.read(check).problem
        }
        known[version.subject, default: []].insert(version.number)
    }

    private mutating func copySettings(of own: Cordwood_V1_Subject) async throws {
        try await SettingsImport(source: source, client: client, own: own)
            .run(reportingTo: &pass.report)
    }

    /// Reserves up to the highest id that the source has ever given, if it tells that.
    ///
    /// This comes before the first copy, so that it also covers an import that is interrupted.
    private mutating func reserveAllIDs(askingAt id: Int32) async throws {
        // After a failure, the id of the next version is tried.
        guard !pass.hasAskedForLastID,
            let answer = try? await source.get(["schemas", "ids", "\(id)"], with: "fetchMaxId")
        else { return }
        pass.hasAskedForLastID = true
        guard let lastID = answer["maxId"]?.asInteger else { return }
        pass.knowsLastID = true
        try await reservation.reserve(upTo: Int32(clamping: lastID))
    }

    /// Reports an error that concerns one item, and throws one that would stop all others too.
    private mutating func noteFailure(of item: String, _ error: any Error) throws {
        let message: String
        switch error {
        case let error as CordwoodError where !error.isRetryable: message = error.message
        case let fault as Fault where fault.code != .unreachable: message = fault.message
        default: throw error
        }
        try Task.checkCancellation()
        pass.report.failures.append("\(item): not imported: \(message)")
    }

    // MARK: Reading the source

    private mutating func read(_ version: Version) async throws -> JSON {
        do {
            let found = try await source.get(
                ["subjects", version.subject, "versions", "\(version.number)"], with: "deleted")
            guard let found, found["id"]?.asInteger ?? 0 > 0 else {
                throw Fault(.unexpectedAnswer, "the source does not serve this version")
            }
            return found
        } catch {
            pass.hasUnreadVersions = true
            throw error
        }
    }

    private mutating func versions(of subject: String, deleted: Bool) async throws -> [Int32] {
        do {
            let list = try await source.get(
                ["subjects", subject, "versions"], with: deleted ? "deleted" : nil)
            return list?.asArray?.compactMap { $0.asInteger.flatMap(Int32.init(exactly:)) } ?? []
        } catch {
            pass.hasUnreadVersions = true
            throw error
        }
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
}
