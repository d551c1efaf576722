// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import Records
internal import Synchronization

/// The sender of a connection's requests, and what the access rules have said about it.
///
/// The answers are kept until the rules change, so that a repeated request costs one lookup for each
/// resource. Any thread may call.
public final class Caller: Sendable {
    public let principal: Principal
    /// The IP address that the requests come from.
    public let host: String
    /// When the proof of the name ends, such as a certificate; `nil` without an end.
    public let validUntil: Timestamp?
    /// SHA-256 of the public key in the caller's certificate; `nil` without one, and where no request
    /// needs it.
    public let key: [UInt8]?
    /// The credential that the caller's password matched, if the login ends when that changes.
    public let credential: ScramCredential?
    /// The end of the session that a token has opened; unlike ``validUntil``, a new token extends it.
    package let tokenEnd: Timestamp?

    private struct Answers {
        /// The version of the rules that gave the answers.
        var version: UInt64
        var operations: [Resource: OperationSet] = [:]
    }

    /// The most resources with an answer that is kept.
    private static let answersMax = 1000
    /// The longest name with an answer that is kept, in bytes: that of a topic.
    private static let nameSizeMax = 249

    private let answers = Mutex(Answers(version: 0))

    /// A caller whose name is proven.
    public init(
        principal: Principal, host: String, validUntil: Timestamp? = nil, key: [UInt8]? = nil,
        credential: ScramCredential? = nil
    ) {
        self.principal = principal
        self.host = host
        self.validUntil = validUntil
        self.key = key
        self.credential = credential
        tokenEnd = nil
    }

    /// The caller that a token names; the connection's certificate still limits its time.
    package init(_ principal: Principal, until end: Timestamp, over connection: Caller) {
        self.principal = principal
        (host, validUntil, key) = (connection.host, connection.validUntil, connection.key)
        (credential, tokenEnd) = (nil, end)
    }

    /// Whether the caller connects from the server's own machine, so that nobody on the network can
    /// read what it sends.
    public var isOnThisMachine: Bool {
        host.hasPrefix("127.") || host == "::1" || principal.proof == .local
    }

    /// The operations that the rules permit on a resource, whatever their mode.
    package func permittedOperations(on resource: Resource, by rules: AccessRules) -> OperationSet {
        let known = answers.withLock { answers in
            answers.version == rules.version ? answers.operations[resource] : nil
        }
        if let known { return known }
        let operations = rules.permittedOperations(on: resource, principal, from: host)
        guard resource.name.utf8.count <= Self.nameSizeMax else { return operations }
        answers.withLock { answers in
            if answers.version != rules.version || answers.operations.count >= Self.answersMax {
                answers = Answers(version: rules.version)
            }
            answers.operations[resource] = operations
        }
        return operations
    }
}
