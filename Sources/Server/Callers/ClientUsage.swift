// SPDX-License-Identifier: Apache-2.0

public import AccessCore
package import PartitionRuntime
internal import Synchronization

/// Counts what clients use of their quotas on this server.
///
/// Any thread may call.
public final class ClientUsage: Sendable {
    private struct Counter: Hashable {
        var sharers: QuotaSubject
        var kind: QuotaKind
    }

    private struct State {
        var quotas = QuotaTable()
        var allowances: [Counter: Allowance] = [:]
        /// The time at which whole allowances were last removed.
        var cleared: Int64 = 0

        /// Removes the allowances that are whole, at most once a second, or else any one.
        mutating func makeRoom(at now: Int64) {
            if now - cleared >= 1000 {
                cleared = now
                allowances = allowances.filter { !$0.value.isWhole(at: now) }
            }
            if allowances.count >= ClientUsage.countersMax, let any = allowances.keys.first {
                allowances[any] = nil
            }
        }
    }

    /// The most clients that are counted at a time.
    package static let countersMax = 10_000

    /// Whether there are quotas, so that servers without any need no lock.
    private let isOn = Atomic(false)
    private let state = Mutex(State())
    private let clock: BrokerClock

    package init(clock: BrokerClock) { self.clock = clock }

    /// Replaces the quotas; what was used so far counts for the new ones.
    package func set(_ quotas: [ClientQuota]) {
        state.withLock { state in
            state.quotas = QuotaTable(quotas)
            if quotas.isEmpty { state.allowances = [:] }
        }
        isOn.store(!quotas.isEmpty, ordering: .relaxed)
    }

    /// Counts bytes that a client has written or read.
    ///
    /// - Returns: The milliseconds for which the server should take nothing more from the client.
    @discardableResult
    public func add(
        _ bytes: Int, _ kind: QuotaKind, of caller: Caller, clientID: String? = nil
    ) -> Int64 {
        add(UInt64(max(0, bytes)), kind) {
            $0.find(kind, user: caller.principal.name, clientID: clientID ?? "")
        }
    }

    /// Counts a connection from an address.
    ///
    /// - Returns: The milliseconds for which the server should not read from the connection.
    public func addConnection(from address: String) -> Int64 {
        add(1, .connections) { $0.find(connectionsFrom: address) }
    }

    /// The clients that are counted now.
    package var counterCount: Int { state.withLock { $0.allowances.count } }

    /// The most bytes that one answer to a client should have: ten seconds of the quota.
    public func answerSizeMax(for caller: Caller, clientID: String?) -> Int {
        guard isOn.load(ordering: .relaxed) else { return .max }
        let found = state.withLock {
            $0.quotas.find(
                .consumedBytes, user: caller.principal.name, clientID: clientID ?? "")
        }
        return found.map { Int(clamping: $0.limit) * 10 } ?? .max
    }

    private func add(
        _ amount: UInt64, _ kind: QuotaKind, _ find: (QuotaTable) -> QuotaTable.Found?
    ) -> Int64 {
        guard isOn.load(ordering: .relaxed) else { return 0 }
        let now = clock.monotonic()
        return state.withLock { state in
            guard let quota = find(state.quotas) else { return 0 }
            let counter = Counter(sharers: quota.sharers, kind: kind)
            if state.allowances[counter] == nil, state.allowances.count >= Self.countersMax {
                state.makeRoom(at: now)
            }
            return state.allowances[counter, default: Allowance()]
                .take(amount, limit: quota.limit, at: now)
        }
    }
}
