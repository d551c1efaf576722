// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import Faults
internal import Hummingbird
internal import NIOCore
internal import Registry

/// The path that encodes JSON with the latest schema of a subject, and stores nothing.
///
///     {"json": "{\"id\": 7}", "message": "Order"}  ─▶  {"data": "AAAAAAEO"}
///
/// The JSON is a string, so that a browser does not round its numbers.
struct EncodingRoute: Sendable {
    let broker: GuardedBroker

    func answer(_ request: Request, _ context: AdminContext) async throws -> Response {
        let bytes = Array(buffer: try await request.body.collect(upTo: AdminContext.bodyBytesMax))
        // The error is reported below.
        let body = try? JSONParser(bytes, valuesMax: 16).document()
        guard let json = body?["json"]?.asString else {
            throw Fault(.invalidArgument, "the request body needs the string 'json'")
        }
        let schemas = broker.scope(of: context.caller, request: "encode").schemas
        do throws(RegistryError) {
            let data = try await schemas.encode(
                Array(json.utf8), in: context.parameter("subject"),
                message: body?["message"]?.asString)
            return .json(Array(JSON.members(["data": .string(Base64.encode(data))]).text.utf8))
        } catch {
            if error.isAbsence { throw HTTPFault(.notFound, error.fault) }
            if error.code == .unavailable { throw HTTPFault(.serviceUnavailable, error.fault) }
            throw error.fault
        }
    }
}
