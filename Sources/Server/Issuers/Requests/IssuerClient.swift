// SPDX-License-Identifier: Apache-2.0

internal import AsyncHTTPClient
internal import Bytes
internal import Encryption
internal import NIOCore
internal import NIOHTTP1
internal import NIOSSL
internal import Tokens
internal import WebClient

/// Makes requests to an issuer: over HTTPS or loopback, without redirects, limited in size and time.
///
/// Requests are rare, so each has a connection of its own, and reads the CA file anew.
struct IssuerClient: Sendable {
    private static let responseMax = 1 << 20
    private static let timeoutSeconds = 5
    /// The fields of a form that are no secrets.
    private static let publicFields = [
        "grant_type", "client_id", "scope", "audience", "redirect_uri",
    ]

    /// The file with the CA certificates; empty for those of the system.
    let authorities: String

    /// Gets a JSON document.
    ///
    /// - Parameter tokenFile: The file with a token that authenticates the request; empty for none.
    func get(_ url: String, tokenFile: String = "") async throws(IssuerError) -> JSON {
        var request = HTTPClientRequest(url: url)
        // Kubernetes refuses application/json.
        request.headers.add(name: "Accept", value: "*/*")
        if !tokenFile.isEmpty {
            let token = try await TokenFile.load(tokenFile)
            request.headers.add(name: "Authorization", value: "Bearer \(token)")
        }
        let (status, body) = try await send(request)
        guard status == 200, let body else { throw Self.error(status, from: url) }
        return body
    }

    /// Posts a form, and returns the JSON of the response.
    func post(
        _ form: [String: String], to url: String, as user: (name: String, password: String)? = nil
    ) async throws(IssuerError) -> JSON {
        var request = HTTPClientRequest(url: url)
        request.method = .POST
        request.headers = [
            "Accept": "application/json", "Content-Type": "application/x-www-form-urlencoded",
        ]
        if let user {
            request.setBasicAuth(
                username: PercentEncoding.encode(user.name),
                password: PercentEncoding.encode(user.password))
        }
        request.body = .bytes(ByteBuffer(string: PercentEncoding.form(form)))
        let (status, body) = try await send(request)
        var failure = Self.error(status, from: url)
        guard let code = body?["error"]?.asString else {
            guard status == 200, let body else { throw failure }
            return body
        }
        // Some issuers repeat the grant that they refuse.
        let secrets = form.filter { !Self.publicFields.contains($0.key) }.map(\.value)
        let text = (secrets + [user?.password ?? ""]).filter { !$0.isEmpty }
            .reduce(body?["error_description"]?.asString ?? "") { $0.replacing($1, with: "***") }
        failure.reason =
            "\(url) responded with \((text.isEmpty ? code : "\(code): \(text)").excerpt)"
        failure.code = code
        throw failure
    }

    private func send(
        _ request: HTTPClientRequest
    ) async throws(IssuerError) -> (status: UInt, body: JSON?) {
        guard IssuerSettings.isSecure(request.url) else {
            throw IssuerError(reason: "\(request.url.excerpt) is neither HTTPS nor on loopback")
        }
        do {
            // The client's own timeout ends with the head of the response.
            let response = try await withThrowingTaskGroup(of: (UInt, JSON?)?.self) { group in
                group.addTask { try await execute(request) }
                group.addTask {
                    try await Task.sleep(for: .seconds(Self.timeoutSeconds))
                    return nil
                }
                defer { group.cancelAll() }
                return try await group.next() ?? nil
            }
            if let response { return response }
        } catch is NIOTooManyBytesError {
            throw IssuerError(reason: "\(request.url) sent more than \(Self.responseMax) bytes")
        } catch
            where error is NIOSSLExtraError || error as? NIOSSLError == .unableToValidateCertificate
            || "\(error)".contains("CERTIFICATE_VERIFY_FAILED")
        {
            throw IssuerError(
                reason: "the certificate of \(request.url) is not from a trusted CA, has expired, "
                    + "or is for another host")
        } catch
            where error is HTTPParserError || error as? HTTPClientError == .remoteConnectionClosed
        {
            throw IssuerError(
                reason: "\(request.url) sent no valid HTTP response", isTemporary: true)
        } catch {
            let cause = error.serverTLSFailure ?? "\(error)"
            throw IssuerError(reason: "cannot reach \(request.url): \(cause)", isTemporary: true)
        }
        throw IssuerError(
            reason: "\(request.url) did not respond within \(Self.timeoutSeconds) s",
            isTemporary: true)
    }

    private func execute(_ request: HTTPClientRequest) async throws -> (UInt, JSON?) {
        var request = request
        // Common firewalls refuse requests without it.
        request.headers.add(name: "User-Agent", value: "Cordwood")
        var configuration = HTTPClient.Configuration(
            host: try HTTPClient.Request(url: request.url).host,
            trusting: authorities.isEmpty ? nil : .file(authorities))
        configuration.timeout.connect = .seconds(Int64(Self.timeoutSeconds))
        let client = HTTPClient(configuration: configuration)
        // Not awaited: it waits for a pending connect, which would delay the server's stop.
        defer { client.shutdown { _ in } }
        let response = try await client.execute(request, deadline: .distantFuture)
        let body = Array(buffer: try await response.body.collect(upTo: Self.responseMax))
        // The caller reports a body that is not JSON.
        return (response.status.code, try? JSONParser(body).document())
    }

    private static func error(_ status: UInt, from url: String) -> IssuerError {
        let note =
            status == 200
            ? ", but not with JSON" : status / 100 == 3 ? "; redirects are not followed" : ""
        return IssuerError(
            reason: "\(url) responded with status \(status)\(note)",
            isTemporary: status >= 500 || status == 408 || status == 429)
    }
}
