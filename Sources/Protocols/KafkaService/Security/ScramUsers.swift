// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol
internal import Sasl

/// DescribeUserScramCredentials and AlterUserScramCredentials: the users that log in with a password
/// (KIP-554).
extension RequestHandlers {
    func describeUserScramCredentials(
        _ request: DescribeUserScramCredentialsRequest, _ context: RequestContext
    ) async -> DescribeUserScramCredentialsResponse {
        var response = DescribeUserScramCredentialsResponse()
        response.errorMessage = nil
        let users: [(name: String, credentials: [ScramCredential])]
        do throws(Refusal) {
            users = try credentials(for: .describe, in: context).users
        } catch {
            response.errorCode = error.code
            response.errorMessage = error.message
            return response
        }
        let asked = (request.users ?? []).map(\.name)
        let repeatedNames = asked.map(ExactName.init).repeated
        var known: [ExactName: [ScramCredential]] = [:]
        for user in users { known[ExactName(user.name)] = user.credentials }
        var answered: Set<ExactName> = []
        let names = asked.isEmpty ? users.map { $0.name } : asked
        for name in names where answered.insert(ExactName(name)).inserted {
            var row = DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult()
            row.user = name
            row.errorMessage = nil
            if repeatedNames.contains(ExactName(name)) {
                row.errorCode = .duplicateResource
                row.errorMessage = Refusal.twice("user", name).message
            } else if let credentials = known[ExactName(name)] {
                row.credentialInfos = credentials.map { credential in
                    var info = DescribeUserScramCredentialsResponse.CredentialInfo()
                    info.mechanism = Int8(credential.mechanism.rawValue)
                    info.iterations = Int32(credential.iterations)
                    return info
                }
            } else {
                row.errorCode = .resourceNotFound
                row.errorMessage = "unknown user \(name)"
            }
            response.results.append(row)
        }
        return response
    }

    func alterUserScramCredentials(
        _ request: AlterUserScramCredentialsRequest, _ context: RequestContext
    ) async -> AlterUserScramCredentialsResponse {
        let names = request.deletions.map(\.name) + request.upsertions.map(\.name)
        let repeatedNames = names.map(ExactName.init).repeated
        var answered: Set<ExactName> = []
        var response = AlterUserScramCredentialsResponse()
        for (index, name) in names.enumerated() where answered.insert(ExactName(name)).inserted {
            var row = AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult()
            row.user = name
            row.errorMessage = nil
            do throws(Refusal) {
                guard !repeatedNames.contains(ExactName(name)) else {
                    var refusal = Refusal.twice("user", name)
                    refusal.code = .duplicateResource
                    throw refusal
                }
                if index < request.deletions.count {
                    try await apply(request.deletions[index], context)
                } else {
                    try await apply(request.upsertions[index - request.deletions.count], context)
                }
            } catch {
                row.errorCode = error.code
                row.errorMessage = error.message
                note(error, of: name, context)
            }
            response.results.append(row)
        }
        return response
    }

    private func apply(
        _ deletion: AlterUserScramCredentialsRequest.ScramCredentialDeletion,
        _ context: RequestContext
    ) async throws(Refusal) {
        let parsed = Result { () throws(Refusal) in try Self.mechanism(deletion.mechanism) }
        var context = context
        if case .success(let mechanism) = parsed {
            context = context.recording(.removePassword(of: deletion.name, mechanism))
        }
        let credentials = try credentials(for: .alter, in: context)
        let mechanism = try parsed.get()
        try await Refusal.of { () async throws(Fault) in
            try await credentials.removeCredentials(ofUser: deletion.name, mechanism)
        }
    }

    private func apply(
        _ upsertion: AlterUserScramCredentialsRequest.ScramCredentialUpsertion,
        _ context: RequestContext
    ) async throws(Refusal) {
        let parsed = Result { () throws(Refusal) in try Self.mechanism(upsertion.mechanism) }
        let change = AuditChange.setPassword(of: upsertion.name, [parsed].successes())
        let credentials = try credentials(for: .alter, in: context.recording(change))
        // A salted password is as good as the password itself.
        guard context.isPrivate else {
            throw Refusal(.policyViolation, "credentials are accepted only over TLS")
        }
        let mechanism = try parsed.get()
        let credential = ScramCredential(
            saltedPassword: upsertion.saltedPassword, salt: upsertion.salt,
            iterations: Int(upsertion.iterations), mechanism)
        do throws(Fault) {
            try UserName.check(upsertion.name)
            try credential.check()
        } catch {
            throw Refusal(.unacceptableCredential, error.message)
        }
        guard upsertion.saltedPassword.count == mechanism.keySize else {
            throw Refusal(
                .unacceptableCredential,
                "a \(mechanism.name) salted password must have \(mechanism.keySize) bytes")
        }
        try await Refusal.of { () async throws(Fault) in
            try await credentials.setCredentials([credential], ofUser: upsertion.name)
        }
    }

    private static func mechanism(_ number: Int8) throws(Refusal) -> ScramMechanism {
        guard let mechanism = UInt8(exactly: number).flatMap(ScramMechanism.init(rawValue:)) else {
            throw Refusal(.unsupportedSaslMechanism, "unknown SCRAM mechanism \(number)")
        }
        return mechanism
    }
}
