// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import ClusterCore
internal import Registry

/// The requests that register and delete versions.
struct SchemaWrites {
    private let call: SchemaCall

    init(_ call: SchemaCall) { self.call = call }

    func register() async throws -> JSON {
        let (version, schema, _) = try await call.schemas.register(
            SchemaRequest(call.body), in: call.subject, normalizes: call.flag("normalize"),
            isForced: call.flag("force"))
        let full = try await call.json(of: schema, id: version.id, as: (call.subject, version))
        // Clients cache a returned text under its id, and would take it for the format that they sent.
        let kept = ["subject", "version", "id", "guid"]
        return call.values("format").isEmpty
            ? .object(full.asObject?.filter { kept.contains($0.name) } ?? []) : full
    }

    func delete() async throws -> JSON {
        let version = try call.version
        let numbers = try await call.schemas.delete(
            version, of: call.subject, isPermanent: call.flag("permanent")
        )
        .map { JSON.number(Int($0)) }
        return version == nil ? .array(numbers) : numbers[0]
    }
}
