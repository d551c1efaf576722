// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Faults
internal import LogAPI
internal import Records
internal import Schemas

/// Decodes the keys and values that name a schema of the registry.
struct RecordDecoder: Sendable {
    private enum Lookup {
        case found(Schema)
        case failed(String)
    }

    /// The number of schemas above which all are forgotten before the next batch.
    private static let cacheMax = 1000

    private var schemas: [SchemaTag: Lookup] = [:]
    /// The highest id of the registry, or 0 without schemas; `nil` if the server did not tell.
    private var lastID: Int32? = 0
    private var failure = ""

    /// Fetches the schemas of a batch.
    ///
    /// Binary data begins with a zero now and then, so only ids that can exist are asked for.
    mutating func prepare(for records: some Sequence<Record>, _ client: CordwoodClient) async {
        if schemas.count > Self.cacheMax { schemas = [:] }
        var missing: Set<SchemaTag> = []
        for record in records {
            for side in [SchemaTag.Side.key, .value] {
                if let tag = FramedData(side, of: record)?.tag, schemas[tag] == nil {
                    missing.insert(tag)
                }
            }
        }
        if missing.contains(where: { !canExist($0) }) { await refresh(client) }
        for tag in missing where canExist(tag) {
            var request = Cordwood_V1_GetSchemaRequest()
            if case .id(let id) = tag { request.id = id } else { request.guid = tag.description }
            do {
                schemas[tag] = .found(try await client.schema(request).parsed)
            } catch let error as CordwoodError where error.isRetryable {
                failure = error.message
            } catch {
                schemas[tag] = .failed(
                    (error as? CordwoodError)?.message ?? (error as? Fault)?.message ?? "\(error)")
            }
        }
    }

    /// Decodes a side of a prepared record; `nil` if it names no schema, or if none is registered.
    func decode(_ side: SchemaTag.Side, of record: Record) -> DecodedData? {
        guard lastID != 0, let data = FramedData(side, of: record) else { return nil }
        switch schemas[data.tag] {
        case .found(let schema):
            do {
                return DecodedData(tag: data.tag, json: try schema.decode(data))
            } catch {
                return DecodedData(tag: data.tag, error: error.description)
            }
        case .failed(let reason): return DecodedData(tag: data.tag, error: reason)
        case nil:
            return DecodedData(
                tag: data.tag,
                error: lastID == nil || canExist(data.tag)
                    ? failure : "Schema \(data.tag) not found")
        }
    }

    private func canExist(_ tag: SchemaTag) -> Bool {
        if case .id(let id) = tag { id <= lastID ?? 0 } else { lastID ?? 0 > 0 }
    }

    private mutating func refresh(_ client: CordwoodClient) async {
        var request = Cordwood_V1_ListSubjectsRequest()
        request.limit = 1
        do {
            lastID = try await client.read(request).lastID
        } catch {
            // A server of an earlier release has no registry.
            if error.isRetryable { (lastID, failure) = (nil, error.message) }
        }
    }
}

extension CordwoodClient {
    /// Fetches and parses a schema.
    func schema(_ request: Cordwood_V1_GetSchemaRequest) async throws -> (id: Int32, parsed: Schema)
    {
        var request = request
        request.resolve = true
        let found = try await read(request)
        let dependencies = found.dependencies.map {
            Schema.Dependency(name: $0.name, text: $0.text)
        }
        let type = SchemaType(name: found.schema.type) ?? .avro
        do {
            return (
                found.schema.id, try Schema(type, found.schema.text, dependencies: dependencies)
            )
        } catch {
            throw Fault(
                .invalidArgument,
                "the schema is stored only as text: Invalid schema (\(type.name)): \(error)",
                hint: "Use another version, or the application's own serializer.")
        }
    }
}
