// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Faults
internal import Records

/// Notices that the certificate or the token of a stream's caller has expired.
struct SessionCheck: Sendable {
    private let broker: GuardedBroker
    private let scope: RequestScope
    private let forwardsGroups: Bool

    /// A check; `nil` for a caller without an end.
    init?(_ scope: RequestScope, _ broker: GuardedBroker) {
        guard scope.caller.validUntil != nil || scope.caller.tokenEnd != nil else { return nil }
        self.broker = broker
        self.scope = scope
        forwardsGroups = scope.forwardsGroups
    }

    /// Throws a status after which clients call again, for which they need valid credentials.
    func run() throws {
        if broker.hasEnded(scope.caller) { throw Fault.connectionClosing.rpcError() }
        guard let end = scope.caller.tokenEnd else { return }
        // The leader of a forwarded stream must learn the groups once rules can name them.
        guard broker.time < end, scope.forwardsGroups == forwardsGroups else {
            throw Fault(.shuttingDown, "the session has ended; retry with a new token").rpcError()
        }
    }
}
