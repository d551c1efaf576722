// SPDX-License-Identifier: Apache-2.0

internal import AsyncHTTPClient
internal import Bytes
internal import Conventions
internal import Encryption
internal import Faults
internal import Foundation
internal import NIOCore
internal import NIOHTTP1
internal import NIOSSL
internal import WebClient

/// Reads from another schema registry over HTTP.
struct SourceRegistry: Sendable {
    static let credentialsVariable = "SCHEMA_REGISTRY_USER_INFO"

    private static let responseBytesMax = 32 << 20

    private let http: HTTPClient
    /// Without credentials and without a final slash.
    private let base: String
    private let credentials: String?

    /// Runs a body with a client.
    static func with(
        _ url: String, authority: String?, _ session: Session,
        _ body: (SourceRegistry) async throws -> Void
    ) async throws {
        guard var parts = URLComponents(string: url.contains("://") ? url : "http://\(url)"),
            ["http", "https"].contains(parts.scheme), let host = parts.encodedHost, !host.isEmpty
        else {
            throw Fault(
                .invalidUsage, "the source is not an HTTP URL", hint: "http://registry:8081")
        }
        let credentials =
            parts.user.map { "\($0):\(parts.password ?? "")" }
            ?? session.variable(credentialsVariable)
        (parts.user, parts.password, parts.query, parts.fragment) = (nil, nil, nil, nil)
        var base = parts.string ?? ""
        while base.hasSuffix("/") { base.removeLast() }
        let configuration = HTTPClient.Configuration(
            host: host, trusting: authority.map { .file($0) })
        let http = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
        var failure: (any Error)?
        do {
            try await body(SourceRegistry(http: http, base: base, credentials: credentials))
        } catch {
            failure = error
        }
        // The body's outcome matters more.
        try? await http.shutdown()
        if let failure { throw failure }
    }

    /// Returns the JSON at a path; `nil` if the registry does not have it, unless it is required.
    ///
    /// - Parameter flag: A parameter to set to `true`.
    /// - Throws: ``Faults/ErrorCode/unreachable`` only for failures that are not specific to the path.
    func get(_ path: [String], with flag: String? = nil, required: Bool = false) async throws(Fault)
        -> JSON?
    {
        let url = ([base] + path.map { PercentEncoding.encode($0) }).joined(separator: "/")
        var request = HTTPClientRequest(url: url + (flag.map { "?\($0)=true" } ?? ""))
        request.headers.add(
            name: "Accept", value: "application/vnd.schemaregistry.v1+json, application/json")
        request.headers.add(name: "User-Agent", value: Release.userAgent)
        // Without it, Confluent's registry leaves out the GUID.
        request.headers.add(name: "Confluent-Accept-Unknown-Properties", value: "true")
        if let credentials {
            request.headers.add(
                name: "Authorization", value: "Basic \(Base64.encode(Array(credentials.utf8)))")
        }
        let status: UInt
        let json: JSON?
        do {
            let response = try await http.execute(request, timeout: .seconds(30))
            let body = try await response.body.collect(upTo: Self.responseBytesMax)
            // A body that is not JSON is reported below.
            (status, json) = (
                response.status.code,
                try? JSONParser(Array(buffer: body), valuesMax: .max).document()
            )
        } catch {
            throw Fault(
                .unreachable, "cannot read \(url): \(error.serverTLSFailure ?? "\(error)")",
                hint: "Check the URL, and --source-ca.")
        }
        if status == 404, !required, json?["error_code"] != nil { return nil }
        if status == 200, let json { return json }
        let message =
            "\(url) answered \(status): \(json?["message"]?.asString ?? "not a schema registry's response")"
        throw switch status {
        case 401, 403:
            Fault(.accessDenied, message, hint: "Set \(Self.credentialsVariable) to USER:PASSWORD.")
        case 500 where !required: Fault(.unexpectedAnswer, message, hint: "Repeat the command.")
        case 429, 500...: Fault(.unreachable, message, hint: "Repeat the command.")
        default: Fault(.unexpectedAnswer, message, hint: "Check the URL.")
        }
    }
}
