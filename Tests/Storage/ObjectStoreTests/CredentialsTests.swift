// SPDX-License-Identifier: Apache-2.0

import Buckets
import Synchronization
import Testing

@testable import ObjectStore

@Suite("Sources of credentials")
final class CredentialsTests: Sendable {
    private let path = "the-file"
    private let time = Atomic<Int64>(0)
    private let file = Mutex((text: "", isPublic: false))

    private func write(_ text: String, isPublic: Bool = false) {
        file.withLock { $0 = (text, isPublic) }
    }

    private func read(_ name: String, mayBePublic: Bool) throws(BucketError) -> String {
        let (text, isPublic) = file.withLock { $0 }
        guard name == path, mayBePublic || !isPublic else {
            throw BucketError(.credentials, "refused")
        }
        return text
    }

    /// Credentials that expire one hour after time 0.
    private func issued(_ id: String) -> MockStore.Answer {
        .reply(
            200,
            """
            {"AccessKeyId": "\(id)", "SecretAccessKey": "secret", "Token": "token-\(id)",
             "Expiration": "1970-01-01T01:00:00Z"}
            """)
    }

    private func bucket(
        _ store: MockStore, _ source: BucketSettings.CredentialSource, _ issuer: MockStore,
        file: String = "", variables: [String: String] = [:]
    ) throws -> any Bucket {
        try store.client(variables: variables) { settings, host in
            settings.credentials = source
            settings.credentialsEndpoint = issuer.url
            settings.credentialsFile = file
            host.milliseconds = { self.time.load(ordering: .relaxed) }
        } readFile: { path, mayBePublic throws(BucketError) in
            try self.read(path, mayBePublic: mayBePublic)
        }.patient
    }

    @Test(
        "a file has Amazon's format or a shell's",
        arguments: [
            "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=s/+=\n#AWS_ACCESS_KEY_ID=old",
            "export AWS_ACCESS_KEY_ID='id'\r\nexport AWS_SECRET_ACCESS_KEY=\"s/+=\" # new\r\n",
            """
            [default]
            aws_access_key_id = id
            aws_secret_access_key = s/+=
            [other]
            aws_access_key_id = other
            aws_session_token = other
            """,
        ])
    func formats(text: String) throws {
        #expect(try #require(Credentials(file: text)).secrets == ["", "s/+=", "id"])
    }

    @Test("a file is read again after 10 s, and its keys outlast a failed reading")
    func rereading() throws {
        let (store, issuer) = (try MockStore(.reply(204)), try MockStore(issued("wrong")))
        let bucket = try bucket(store, .file, issuer, file: path)
        for (id, now) in [("one", 0), ("two", 9_999), ("two", 10_000), ("", 20_000)] {
            write("AWS_ACCESS_KEY_ID=\(id)\nAWS_SECRET_ACCESS_KEY=secret")
            time.store(Int64(now), ordering: .relaxed)
            try bucket.delete("k")
        }
        #expect(store.requests.map(\.keyID) == ["one", "one", "two", "two"])
        #expect(issuer.requests.isEmpty)
    }

    @Test("no other source is tried when the configured one fails")
    func noFallback() throws {
        let (store, issuer) = (try MockStore(.reply(204)), try MockStore(issued("wrong")))
        write("AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret", isPublic: true)
        let variables = ["AWS_CONTAINER_CREDENTIALS_FULL_URI": issuer.url]
        let bucket = try bucket(store, .file, issuer, file: path, variables: variables)
        let error = try #require(failure { try bucket.delete("k") })
        #expect(error.reason == .credentials)
        #expect(error.description.contains("refused"))
        #expect(store.requests.count + issuer.requests.count == 0)
    }

    @Test("a web identity is exchanged for a role, and its token is kept out of errors")
    func webIdentity() throws {
        let store = try MockStore(.reply(204))
        let issuer = try MockStore(
            .reply(
                400, "<ErrorResponse><Error><Message>bad a.b.c</Message></Error></ErrorResponse>"),
            .reply(
                200,
                """
                <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
                <AccessKeyId>id</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
                <SessionToken>token</SessionToken><Expiration>1970-01-01T01:00:00Z</Expiration>
                </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
                """))
        write("a.b.c\n", isPublic: true)
        let variables = ["AWS_WEB_IDENTITY_TOKEN_FILE": path, "AWS_ROLE_ARN": "arn:role/r"]
        let bucket = try bucket(store, .webIdentity, issuer, variables: variables)
        #expect(failure { try bucket.delete("k") }?.description.hasSuffix("bad ***)") == true)
        try bucket.delete("k")
        #expect(
            String(decoding: issuer.requests[1].body, as: UTF8.self) == """
                Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Arole%2Fr&RoleSessionName=cordwood&\
                Version=2011-06-15&WebIdentityToken=a.b.c
                """)
        #expect(store.requests[0]["x-amz-security-token"] == "token")
    }

    @Test("a container's credentials are renewed at half their life")
    func container() throws {
        let store = try MockStore(.reply(204))
        let issuer = try MockStore(.reply(500), issued("one"), issued("two"))
        write("pod token\n")
        let bucket = try bucket(
            store, .container, issuer, variables: ["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": path])
        for now: Int64 in [0, 1_799_999, 1_800_000] {
            time.store(now, ordering: .relaxed)
            try bucket.delete("k")
        }
        #expect(store.requests.map(\.keyID) == ["one", "one", "two"])
        #expect(issuer.requests[0]["authorization"] == "pod token")
    }

    @Test("an instance's credentials are requested with a session token")
    func instance() throws {
        let store = try MockStore(.reply(204))
        let issuer = try MockStore(.reply(200, "session"), .reply(200, "role\n"), issued("one"))
        try bucket(store, .instance, issuer).delete("k")
        let roles = "GET /latest/meta-data/iam/security-credentials/"
        #expect(issuer.requests.map(\.line) == ["PUT /latest/api/token", roles, roles + "role"])
        #expect(
            issuer.requests.map { $0["x-aws-ec2-metadata-token"] } == [nil, "session", "session"])
        #expect(store.requests.map(\.keyID) == ["one"])
    }

    @Test("credentials that expire during an upload are renewed, and the upload is repeated")
    func expiry() throws {
        let store = try MockStore(.error(400, "ExpiredToken"), .stored)
        let issuer = try MockStore(issued("one"), issued("two"))
        try bucket(store, .container, issuer).put("k", ObjectContent([1, 2]))
        #expect(store.requests.map { $0["x-amz-security-token"] } == ["token-one", "token-two"])
        #expect(store.requests.last?.body == [1, 2])
    }

    @Test("a call ends if the store refuses new credentials too")
    func endlessRefusal() throws {
        let store = try MockStore(.error(400, "ExpiredToken"))
        let issuer = try MockStore(issued("one"), issued("two"), issued("three"), issued("four"))
        #expect(
            failure { try bucket(store, .container, issuer).delete("k") }?.reason == .credentials)
        #expect(store.requests.count == 3)
    }
}
