// SPDX-License-Identifier: Apache-2.0

/// Finds the quota of a client.
public struct QuotaTable: Sendable {
    private struct Key: Hashable {
        var subject: QuotaSubject
        var kind: QuotaKind
    }

    private var limits: [Key: UInt64] = [:]
    /// The connection limits by address, which has several spellings in IPv6.
    private var connectionLimits: [UInt128: UInt64] = [:]

    /// A table of these quotas.
    public init(_ quotas: [ClientQuota] = []) {
        for quota in quotas {
            limits[Key(subject: quota.subject, kind: quota.kind)] = quota.limit
            if let address = quota.subject.address.flatMap(AddressRange.address(of:)) {
                connectionLimits[address] = min(quota.limit, connectionLimits[address] ?? .max)
            }
        }
    }

    /// Whether there are no quotas.
    public var isEmpty: Bool { limits.isEmpty }

    /// The limit of a client, and the clients that share it.
    public struct Found: Sendable, Equatable {
        public var limit: UInt64
        /// The subject with the client's own names.
        public var sharers: QuotaSubject
    }

    /// The limit for the requests of a user with a client id; `nil` without one.
    ///
    /// The quota of the user counts before that of the client id, and one with a name before one for
    /// everybody; both together come first.
    public func find(_ kind: QuotaKind, user: String, clientID: String) -> Found? {
        guard !limits.isEmpty else { return nil }
        let all = QuotaSubject.everybody
        let (both, byUser, byID) = (
            QuotaSubject(user: user, clientID: clientID), QuotaSubject(user: user),
            QuotaSubject(clientID: clientID)
        )
        return find(kind, both, for: both)
            ?? find(kind, QuotaSubject(user: user, clientID: all), for: both)
            ?? find(kind, byUser, for: byUser)
            ?? find(kind, QuotaSubject(user: all, clientID: clientID), for: both)
            ?? find(kind, QuotaSubject(user: all, clientID: all), for: both)
            ?? find(kind, QuotaSubject(user: all), for: byUser)
            ?? find(kind, byID, for: byID)
            ?? find(kind, QuotaSubject(clientID: all), for: byID)
    }

    /// The limit for connections from an address; `nil` without one.
    public func find(connectionsFrom address: String) -> Found? {
        guard !limits.isEmpty else { return nil }
        let own = QuotaSubject(address: address)
        let limit = AddressRange.address(of: address).flatMap { connectionLimits[$0] }
        return limit.map { Found(limit: $0, sharers: own) }
            ?? find(.connections, QuotaSubject(address: QuotaSubject.everybody), for: own)
    }

    private func find(
        _ kind: QuotaKind, _ subject: QuotaSubject, for sharers: QuotaSubject
    ) -> Found? {
        limits[Key(subject: subject, kind: kind)].map { Found(limit: $0, sharers: sharers) }
    }
}
