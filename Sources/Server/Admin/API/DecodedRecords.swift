// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import LogAPI
internal import Records
internal import Schemas

/// Adds the keys and values that name a schema to a response, as JSON.
struct DecodedRecords: Sendable {
    /// `nil` unless the request has asked for decoding.
    let schemas: SchemaAccess?
    let times: TimeForm
    var encoding = ContentEncoding.base64

    /// The response as JSON; its member `decoded` has an element for each record, if any has a schema.
    func text(of response: Cordwood_V1_ConsumeResponse) async throws -> [UInt8] {
        let text = try encoding.text(of: response)
        guard let schemas else { return text }
        let decoded = await schemas.decode(
            response.records.flatMap { message in
                SchemaTag.Side.allCases.map { FramedData($0, of: Record(message)) }
            }, times: times)
        guard !decoded.isEmpty else { return text }
        let records = stride(from: 0, to: decoded.count, by: 2).map {
            JSON.members([
                "key": decoded[$0].map(Self.json), "value": decoded[$0 + 1].map(Self.json),
            ])
        }
        return text.dropLast() + #","decoded":\#(JSON.array(records).text)}"#.utf8
    }

    /// The JSON is a string, so that a browser does not round its numbers.
    private static func json(of data: DecodedData) -> JSON {
        .members([
            "schema": .string(data.tag.description),
            "json": data.json.map { .string(String(decoding: $0, as: UTF8.self)) },
            "error": data.error.map(JSON.string),
        ])
    }
}
