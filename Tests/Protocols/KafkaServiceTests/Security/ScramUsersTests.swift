// SPDX-License-Identifier: Apache-2.0

import AccessCore
import BrokerRuntime
import KafkaProtocol
import Sasl
import Testing

@testable import KafkaService

@Suite("Users over Kafka's protocol", .timeLimit(.minutes(10)))
struct ScramUsersTests {
    private typealias Upsertion = AlterUserScramCredentialsRequest.ScramCredentialUpsertion
    private typealias Deletion = AlterUserScramCredentialsRequest.ScramCredentialDeletion

    private static func upsertion(
        _ name: String, _ mechanism: Int8 = 1, _ change: (inout Upsertion) -> Void = { _ in }
    ) -> Upsertion {
        var row = Upsertion()
        row.name = name
        row.mechanism = mechanism
        row.iterations = 4096
        row.salt = Array(0..<16)
        row.saltedPassword = Array(repeating: 7, count: mechanism == 2 ? 64 : 32)
        change(&row)
        return row
    }

    private static func deletion(_ name: String, _ mechanism: Int8 = 1) -> Deletion {
        var row = Deletion()
        row.name = name
        row.mechanism = mechanism
        return row
    }

    private static func alter(
        _ fixture: AdminFixture, _ upsertions: [Upsertion], _ deletions: [Deletion] = [],
        isPrivate: Bool = true
    ) async throws -> [String: KafkaErrorCode] {
        var request = AlterUserScramCredentialsRequest()
        request.upsertions = upsertions
        request.deletions = deletions
        let response: AlterUserScramCredentialsResponse = try await fixture.call(
            request, version: 0, isPrivate: isPrivate
        ) { $0.alterUserScramCredentials }
        return Dictionary(uniqueKeysWithValues: response.results.map { ($0.user, $0.errorCode) })
    }

    /// The mechanisms of users, or the error of one.
    private static func describe(
        _ fixture: AdminFixture, _ names: [String]?
    ) async throws -> [String: [Int]] {
        var request = DescribeUserScramCredentialsRequest()
        request.users = names?.map { name in
            var user = DescribeUserScramCredentialsRequest.UserName()
            user.name = name
            return user
        }
        let response: DescribeUserScramCredentialsResponse = try await fixture.call(
            request, version: 0
        ) { $0.describeUserScramCredentials }
        #expect(response.errorCode == .none)
        return Dictionary(
            uniqueKeysWithValues: response.results.map { row in
                let error = Int(row.errorCode.rawValue)
                return (
                    row.user, error == 0 ? row.credentialInfos.map { Int($0.mechanism) } : [-error]
                )
            })
    }

    @Test("are created, shown, changed and removed")
    func incarnation() async throws {
        let fixture = try AdminFixture()
        #expect(try await Self.describe(fixture, nil) == [:])
        let made = try await Self.alter(fixture, [Self.upsertion("bob"), Self.upsertion("eve", 2)])
        #expect(made == ["bob": .none, "eve": .none])
        #expect(try await Self.alter(fixture, [Self.upsertion("bob", 2)]) == ["bob": .none])
        #expect(try await Self.describe(fixture, nil) == ["bob": [1, 2], "eve": [2]])
        #expect(
            try await Self.describe(fixture, ["eve", "nobody", "bob", "bob"])
                == ["eve": [2], "nobody": [-91], "bob": [-92]])
        let removed = try await Self.alter(
            fixture, [], [Self.deletion("bob"), Self.deletion("eve"), Self.deletion("nobody")])
        #expect(
            removed == ["bob": .none, "eve": .resourceNotFound, "nobody": .resourceNotFound])
        #expect(try await Self.describe(fixture, []) == ["bob": [2], "eve": [2]])
        await fixture.broker.close()
    }

    @Test("log in with the password that a client salted")
    func saltedPassword() async throws {
        let fixture = try AdminFixture()
        // PBKDF2 of "pencil" with this salt, by Python's hashlib.
        let salted: [UInt8] = [
            0xfa, 0x4a, 0x65, 0x96, 0x50, 0xbe, 0x8c, 0xdb, 0x83, 0x26, 0x74, 0x04,
            0x45, 0x95, 0xe9, 0x14, 0xd7, 0xd8, 0x5c, 0x56, 0x4f, 0x6e, 0xe2, 0xf5,
            0x22, 0xdc, 0x69, 0x69, 0xa6, 0x4b, 0xe4, 0xe9,
        ]
        _ = try await Self.alter(fixture, [Self.upsertion("bob") { $0.saltedPassword = salted }])
        let credential = try #require(fixture.broker.credential(of: "bob", .sha256))
        #expect(credential.accepts(Array("pencil".utf8)))
        #expect(!credential.accepts(Array("pen".utf8)))
        await fixture.broker.close()
    }

    @Test("are refused one by one")
    func refusals() async throws {
        let fixture = try AdminFixture()
        let answers = try await Self.alter(
            fixture,
            [
                Self.upsertion("good"), Self.upsertion(""), Self.upsertion("a,b"),
                Self.upsertion("quick") { $0.iterations = 4095 },
                Self.upsertion("slow") { $0.iterations = 16_385 },
                Self.upsertion("unsalted") { $0.salt = [] },
                Self.upsertion("short") { $0.saltedPassword = [1] },
                Self.upsertion("unknown", 0), Self.upsertion("later", 3),
                Self.upsertion("twice", 1), Self.upsertion("twice", 2), Self.upsertion("both"),
            ], [Self.deletion("both"), Self.deletion("gone", -1)])
        #expect(
            answers == [
                "good": .none, "": .unacceptableCredential, "a,b": .unacceptableCredential,
                "quick": .unacceptableCredential, "slow": .unacceptableCredential,
                "unsalted": .unacceptableCredential, "short": .unacceptableCredential,
                "unknown": .unsupportedSaslMechanism, "later": .unsupportedSaslMechanism,
                "twice": .duplicateResource, "both": .duplicateResource,
                "gone": .unsupportedSaslMechanism,
            ])
        #expect(try await Self.describe(fixture, nil) == ["good": [1]])
        await fixture.broker.close()
    }

    @Test("get no password over a network without TLS")
    func plaintext() async throws {
        let fixture = try AdminFixture()
        let answers = try await Self.alter(fixture, [Self.upsertion("bob")], isPrivate: false)
        #expect(answers == ["bob": .policyViolation])
        #expect(try await Self.describe(fixture, nil) == [:])
        await fixture.broker.close()
    }
}
