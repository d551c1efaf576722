// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Bytes
internal import NIOHTTP1

/// Obtains credentials from the configured source, and from no other.
struct CredentialLoader: Sendable {
    let settings: BucketSettings
    let transport: Transport
    let host: Host
    let readFile: S3Client.FileReader

    private var source: String { "remote.credentials (\(settings.credentials.rawValue))" }

    /// Reads or requests the credentials; blocks.
    func load() throws(Failure) -> Credentials {
        let variables = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
        switch settings.credentials {
        case .file:
            return try require(
                Credentials(file: try read(settings.credentialsFile, mayBePublic: false)),
                "\(settings.credentialsFile) must set \(variables), alone or under [default]")
        case .environment:
            return try require(Credentials(variables: host.variable), "\(variables) must be set")
        case .webIdentity: return try assumeRole()
        case .container: return try askContainer()
        case .instance: return try askInstance()
        }
    }

    /// Calls AssumeRoleWithWebIdentity of the Security Token Service, which needs no signature.
    private func assumeRole() throws(Failure) -> Credentials {
        let path = try require(
            value(settings.credentialsFile, or: "AWS_WEB_IDENTITY_TOKEN_FILE"),
            "set remote.credentials_file or AWS_WEB_IDENTITY_TOKEN_FILE")
        let token = try read(path, mayBePublic: true)
        var form = [
            "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15",
            "RoleSessionName": "cordwood", "WebIdentityToken": token,
        ]
        // Amazon requires a role; MinIO can take the policy from the token.
        form["RoleArn"] = value(settings.role, or: "AWS_ROLE_ARN")
        let body = try fetch(
            .POST, endpoint(or: settings.amazonURL(of: "sts")),
            ["content-type": "application/x-www-form-urlencoded"], secret: token,
            content: ObjectContent(Array(PercentEncoding.form(form).utf8)))
        let result = XMLElement(body)?["AssumeRoleWithWebIdentityResult"]?["Credentials"]
        return try issued(tokenName: "SessionToken") { result?[$0]?.text }
    }

    /// Asks the agent of ECS or of EKS Pod Identity.
    private func askContainer() throws(Failure) -> Credentials {
        let relative = value("", or: "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
        let standard =
            relative.map { "http://169.254.170.2/" + $0.trimmingPrefix("/") }
            ?? value("", or: "AWS_CONTAINER_CREDENTIALS_FULL_URI")
        let url = try require(
            settings.credentialsEndpoint.isEmpty ? standard : settings.credentialsEndpoint,
            "set remote.credentials_endpoint or AWS_CONTAINER_CREDENTIALS_FULL_URI")
        var token = value("", or: "AWS_CONTAINER_AUTHORIZATION_TOKEN")
        if let path = value(settings.credentialsFile, or: "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")
        {
            token = try read(path, mayBePublic: true)
        }
        let headers = token.map { ["authorization": $0] } ?? [:]
        return try issued(json: try fetch(.GET, url, headers, secret: token ?? ""))
    }

    /// Asks the instance metadata service of EC2, in version 2.
    private func askInstance() throws(Failure) -> Credentials {
        let base = endpoint(or: "http://169.254.169.254")
        let root = (base.hasSuffix("/") ? base : base + "/") + "latest/"
        let session = try fetch(
            .PUT, root + "api/token", ["x-aws-ec2-metadata-token-ttl-seconds": "60"], secret: "")
        let token = String(decoding: session, as: UTF8.self)
        let headers = ["x-aws-ec2-metadata-token": token]
        let roles = root + "meta-data/iam/security-credentials/"
        let names = String(decoding: try fetch(.GET, roles, headers, secret: token), as: UTF8.self)
        let role = try require(
            names.split(whereSeparator: \.isNewline).first, "the instance has no role")
        let url = roles + PercentEncoding.encode(String(role))
        return try issued(json: try fetch(.GET, url, headers, secret: token))
    }

    private func fetch(
        _ method: HTTPMethod, _ url: String, _ headers: [String: String], secret: String,
        content: ObjectContent? = nil
    ) throws(Failure) -> [UInt8] {
        // A path may hold a secret.
        let peer = "\(url.split(separator: "/").dropFirst().first ?? "") for \(source)"
        guard headers.values.allSatisfy({ $0.utf8.allSatisfy { 0x20...0x7e ~= $0 } }) else {
            throw Failure(.credentials, "\(source): the token is not one line of ASCII")
        }
        // A proxy would reach the agent of its own machine, and see the credentials.
        let mayUseProxy = settings.credentials == .webIdentity
        let response = try transport.send(
            Transport.Request(
                method: method, url: url, headers: headers, content: content,
                stallMax: host.stallRange.lowerBound, peer: peer, mayUseProxy: mayUseProxy))
        if response.status == 200 { return response.body }
        let refusal = Refusal(response, secrets: [secret])
        throw Failure(
            .credentials, "\(peer) issued no credentials (\(refusal.summary))",
            isTemporary: refusal.isTemporary)
    }

    private func issued(json body: [UInt8]) throws(Failure) -> Credentials {
        // A body that is not JSON is reported as one without credentials.
        let document = try? JSONParser(body).document()
        return try issued(tokenName: "Token") { document?[$0]?.asString }
    }

    private func issued(
        tokenName: String, _ field: (String) -> String?
    ) throws(Failure) -> Credentials {
        try require(
            Credentials(
                keyID: field("AccessKeyId"), secret: field("SecretAccessKey"),
                token: field(tokenName), expiry: field("Expiration").flatMap(TimeText.milliseconds)),
            "the response has no valid credentials; check remote.credentials_endpoint")
    }

    private func read(_ path: String, mayBePublic: Bool) throws(Failure) -> String {
        do {
            return String(try readFile(path, mayBePublic)[...].trimmed)
        } catch {
            throw Failure(error)
        }
    }

    private func endpoint(or standard: String) -> String {
        settings.credentialsEndpoint.isEmpty ? standard : settings.credentialsEndpoint
    }

    private func value(_ setting: String, or variable: String) -> String? {
        [setting, host.variable(variable) ?? ""].first { !$0.isEmpty }
    }

    private func require<Value>(_ value: Value?, _ problem: String) throws(Failure) -> Value {
        guard let value else { throw Failure(.credentials, "\(source): \(problem)") }
        return value
    }
}
