// SPDX-License-Identifier: Apache-2.0

package import Budgets
internal import Synchronization

/// The budgets that all connections of a server share; any thread may call.
package final class ServerMemory: Sendable {
    package let settings: MemorySettings
    /// The responses of all protocols, until their sockets have taken them.
    package let responses: MemoryBudget
    /// The messages of consumers that other servers answer.
    ///
    /// In one budget with the responses, two servers that forward to each other would deadlock.
    package let forwarded: MemoryBudget
    /// The large Kafka responses without records, which count in ``responses`` too.
    ///
    /// If they waited there, stalled consumers would keep metadata from producers.
    package let listings: MemoryBudget
    package let grpcRequests: MemoryBudget
    package let fetchSessions: MemoryBudget
    /// The streaming gRPC calls, counted one by one.
    package let streams: MemoryBudget
    private let variable = Mutex(Variable())

    private struct Variable {
        var kafkaRequests: MemoryBudget?
        var partitionBytes = 0
    }

    package init(_ settings: MemorySettings = MemorySettings()) {
        self.settings = settings
        responses = MemoryBudget(limit: settings.responseBytes)
        forwarded = MemoryBudget(limit: settings.forwardingBytes)
        listings = MemoryBudget(limit: settings.responseBytes / 4)
        grpcRequests = MemoryBudget(limit: settings.grpcRequestBytes)
        fetchSessions = MemoryBudget(limit: settings.fetchSessionBytes)
        streams = MemoryBudget(limit: settings.streamsMax)
    }

    /// The budgets in which the text of HTTP responses counts: its records may have waited in either.
    package var httpBudgets: [MemoryBudget] { [responses, forwarded] }

    /// Whether anybody waits in one of the budgets.
    package var hasWaiters: Bool {
        [responses, forwarded, listings, grpcRequests, kafkaRequests].contains {
            $0?.waitingCount ?? 0 > 0
        }
    }

    /// The budget of the Kafka listeners, whose own settings size it; `nil` without any.
    package var kafkaRequests: MemoryBudget? {
        get { variable.withLock { $0.kafkaRequests } }
        set { resizeBuffers { $0.kafkaRequests = newValue } }
    }

    /// The bytes that topics, partitions and replicas take.
    ///
    /// Beyond a sixteenth of the limit, the budgets of requests and responses give them up in
    /// proportion to their sizes.
    package var partitionBytes: Int {
        get { variable.withLock { $0.partitionBytes } }
        set { resizeBuffers { $0.partitionBytes = newValue } }
    }

    private func resizeBuffers(after change: (inout Variable) -> Void) {
        var applied = variable.withLock { variable in
            change(&variable)
            return variable
        }
        guard settings.limit > 0 else { return }
        // Budgets call their waiters, so the lock is not held. A concurrent change repeats the work.
        while true {
            withhold(for: applied)
            let latest = variable.withLock { $0 }
            guard
                latest.partitionBytes != applied.partitionBytes
                    || latest.kafkaRequests !== applied.kafkaRequests
            else { return }
            applied = latest
        }
    }

    private func withhold(for variable: Variable) {
        let buffers = [responses, forwarded, grpcRequests, variable.kafkaRequests].compactMap { $0 }
        let excess = max(0, variable.partitionBytes - settings.limit / 16)
        let fraction = min(1, Double(excess) / Double(buffers.reduce(1) { $0 + $1.limit }))
        for budget in buffers { budget.withhold(Int(fraction * Double(budget.limit))) }
    }
}
