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
    package let grpcRequests: MemoryBudget
    package let fetchSessions: MemoryBudget
    /// The streaming gRPC calls, counted one by one.
    package let streams: MemoryBudget
    private let kafka = Mutex<MemoryBudget?>(nil)

    package init(_ settings: MemorySettings = MemorySettings()) {
        self.settings = settings
        responses = MemoryBudget(limit: settings.responseBytes)
        forwarded = MemoryBudget(limit: settings.forwardingBytes)
        grpcRequests = MemoryBudget(limit: settings.grpcRequestBytes)
        fetchSessions = MemoryBudget(limit: settings.fetchSessionBytes)
        streams = MemoryBudget(limit: settings.streamsMax)
    }

    /// The budgets in which the text of HTTP responses counts: its records may have waited in either.
    package var httpBudgets: [MemoryBudget] { [responses, forwarded] }

    /// Whether anybody waits in one of the budgets.
    package var hasWaiters: Bool {
        [responses, forwarded, grpcRequests, kafkaRequests].contains { $0?.waitingCount ?? 0 > 0 }
    }

    /// The budget of the Kafka listeners, whose own settings size it; `nil` without any.
    package var kafkaRequests: MemoryBudget? {
        get { kafka.withLock { $0 } }
        set { kafka.withLock { $0 = newValue } }
    }
}
