// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import Faults

// Decisions on changes of access. Each change is complete, or throws and leaves the state as it was.
extension ClusterState {
    /// The feature level from which the cluster keeps rules, users and refused keys.
    public static let accessLevel: UInt16 = 3

    /// Whether every server can read changes of access.
    public var canKeepAccess: Bool { clusterID == nil || featureLevel >= Self.accessLevel }

    mutating func decide(_ change: AccessChange) throws(Fault) {
        guard canKeepAccess else {
            throw Fault(
                .invalidArgument,
                "not all servers support access rules yet: upgrade all of them to the same release")
        }
        var changed = access
        switch change {
        case .addRules(let rules): try changed.add(rules)
        case .removeRules(let rules): changed.remove(rules)
        case .setMode(let mode): changed.mode = mode
        case .setCredentials(let user, let credentials, let secret):
            try changed.set(credentials, of: user, secret)
        case .removeCredentials(let user, let mechanism):
            try changed.removeCredentials(of: user, mechanism)
        case .refuseKey(let key): try changed.refuse(key)
        case .acceptKey(let fingerprint): changed.accept(fingerprint)
        case .setQuotas(let quotas): try changed.set(quotas)
        }
        // Otherwise all connections would ask the rules again for nothing.
        guard changed != access else { return }
        changed.version += 1
        access = changed
    }
}

extension AccessState {
    fileprivate mutating func add(_ added: [AccessRule]) throws(Fault) {
        for rule in added { try rule.check() }
        var merged: [AccessRule] = []
        merged.reserveCapacity(rules.count + added.count)
        for rule in (rules + added).sorted() where merged.last != rule { merged.append(rule) }
        guard merged.count <= Self.rulesMax else {
            throw Fault(
                .invalidArgument,
                "a cluster can have at most \(Self.rulesMax) access rules: replace literal rules "
                    + "with prefixed rules")
        }
        rules = merged
    }

    fileprivate mutating func remove(_ removed: [AccessRule]) {
        let removed = removed.sorted()
        rules.removeAll { rule in
            let index = removed.partitionPoint { $0 < rule }
            return index < removed.count && removed[index] == rule
        }
    }

    fileprivate mutating func set(
        _ credentials: [ScramCredential], of name: String, _ secret: [UInt8]
    ) throws(Fault) {
        try UserName.check(name)
        try Self.check(credentials)
        let index = position(ofUser: name)
        if user(name) == nil {
            guard users.count < Self.usersMax else {
                throw Fault(.invalidArgument, "a cluster can have at most \(Self.usersMax) users")
            }
            users.insert(User(name: name, credentials: []), at: index)
        }
        let others = users[index].credentials.filter { old in
            !credentials.contains { $0.mechanism == old.mechanism }
        }
        users[index].credentials = (others + credentials).sorted {
            $0.mechanism.rawValue < $1.mechanism.rawValue
        }
        if decoySecret.isEmpty { decoySecret = secret }
    }

    fileprivate mutating func removeCredentials(
        of name: String, _ mechanism: ScramMechanism?
    ) throws(Fault) {
        guard let user = user(name),
            mechanism == nil || user.credentials.contains(where: { $0.mechanism == mechanism })
        else {
            throw Fault(
                .userNotFound,
                "unknown user \(TopicName.quoted(name))"
                    + (mechanism.map { " with \($0.name)" } ?? ""))
        }
        let index = position(ofUser: name)
        users[index].credentials.removeAll { mechanism == nil || $0.mechanism == mechanism }
        if users[index].credentials.isEmpty { users.remove(at: index) }
    }

    fileprivate mutating func refuse(_ key: RefusedKey) throws(Fault) {
        guard key.fingerprint.count == RefusedKey.fingerprintSize,
            key.note.utf8.count <= RefusedKey.noteSizeMax
        else {
            throw Fault(
                .invalidArgument,
                "a refused key must have a fingerprint of \(RefusedKey.fingerprintSize) bytes "
                    + "and a note of at most \(RefusedKey.noteSizeMax) bytes")
        }
        guard !isRefused(key.fingerprint) else { return }
        guard refusedKeys.count < Self.refusedKeysMax else {
            throw Fault(
                .invalidArgument,
                "a cluster can refuse at most \(Self.refusedKeysMax) keys: accept keys whose "
                    + "certificates have expired to free entries")
        }
        refusedKeys.insert(key, at: position(ofKey: key.fingerprint))
    }

    fileprivate mutating func accept(_ fingerprint: [UInt8]) {
        refusedKeys.removeAll { $0.fingerprint == fingerprint }
    }

    fileprivate mutating func set(_ changes: [ClientQuota]) throws(Fault) {
        for quota in changes {
            if quota.limit > 0 { try quota.check() }
            let index = quotas.partitionPoint { $0.isBefore(quota) }
            let isThere = index < quotas.count && !quota.isBefore(quotas[index])
            if quota.limit == 0 {
                if isThere { quotas.remove(at: index) }
            } else if isThere {
                quotas[index] = quota
            } else {
                quotas.insert(quota, at: index)
            }
        }
        guard quotas.count <= Self.quotasMax else {
            throw Fault(
                .invalidArgument,
                "a cluster can have at most \(Self.quotasMax) quotas: replace identical quotas "
                    + "with a default quota")
        }
    }
}
