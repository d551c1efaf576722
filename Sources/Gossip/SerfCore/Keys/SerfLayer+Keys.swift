// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import SerfWire

/// Key commands, which reach all members as internal queries.
extension SerfLayer {
    /// Sends a key command to all members.
    ///
    /// Fails without a keyring, because the key would travel unencrypted.
    mutating func ask(_ command: KeyCommand, for id: CommandID) throws(SerfError) {
        guard keyring != nil else { throw .noKeyring }
        if let key = command.key, !Keyring.allows(sizeOf: key) { throw .keySize(key.count) }
        let payload = SerfMessage.keyRequest(KeyRequest(key: command.key ?? [])).encoded()
        let tally = KeyTally(expected: members.names(of: .alive))
        try ask(
            QueryRequest(name: command.queryName, payload: payload), for: .keys(id, tally))
    }

    /// Carries out a key query and returns the encoded answer.
    mutating func keyAnswer(to query: QueryMessage, from origin: QueryOrigin) -> [UInt8] {
        let answer: KeyResponse
        do {
            answer = try carryOut(query, from: origin)
        } catch {
            answer = KeyResponse(
                isSuccess: false, message: error.description, keys: [], primaryKey: "")
        }
        observe(
            .keyQuery(name: query.name, isSuccess: answer.isSuccess, message: answer.message))
        return SerfMessage.keyResponse(answer).encoded()
    }

    private mutating func carryOut(
        _ query: QueryMessage, from origin: QueryOrigin
    ) throws(SerfError) -> KeyResponse {
        guard var changed = keyring else { throw .noKeyring }
        let key = Self.key(in: query.payload)
        switch InternalQuery(rawValue: query.name) {
        case .installKey: try changed.install(key)
        case .useKey: try changed.use(key)
        case .removeKey: try changed.remove(key)
        case .listKeys: return list(changed, for: origin)
        case .ping, .conflict, nil: preconditionFailure("\(query.name) is no key query")
        }
        if changed != keyring {
            keyring = changed
            changedKeyring = changed
        }
        return KeyResponse(isSuccess: true, message: "", keys: [], primaryKey: "")
    }

    /// Returns the key of a request; empty, which is not a valid key, if the request is unreadable.
    private static func key(in payload: [UInt8]) -> [UInt8] {
        do {
            guard case .keyRequest(let request) = try SerfMessage.decode(payload) else { return [] }
            return request.key
        } catch {
            return []
        }
    }

    /// Returns as many keys as fit into a response.
    private func list(_ keyring: Keyring, for origin: QueryOrigin) -> KeyResponse {
        let all = keyring.keys.map(Base64.encode)
        var answer = KeyResponse(
            isSuccess: true, message: "", keys: all, primaryKey: Base64.encode(keyring.primary))
        while !answer.keys.isEmpty,
            response(SerfMessage.keyResponse(answer).encoded(), to: origin).count
                > settings.responseSizeMax
        {
            answer.keys.removeLast()
            answer.message = "\(answer.keys.count) of \(all.count) keys: response truncated"
        }
        return answer
    }
}
