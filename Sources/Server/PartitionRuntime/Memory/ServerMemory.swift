// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// The budgets that all connections of a server share; any thread may call.
package final class ServerMemory: Sendable {
    package let settings: MemorySettings
    /// The responses of all protocols, until their sockets have taken them.
    package let responses: MemoryBudget
    package let grpcRequests: MemoryBudget
    private let kafka = Mutex<MemoryBudget?>(nil)

    package init(_ settings: MemorySettings = MemorySettings()) {
        self.settings = settings
        responses = MemoryBudget(limit: settings.responseBytes)
        grpcRequests = MemoryBudget(limit: settings.grpcRequestBytes)
    }

    /// The budget of the Kafka listeners, whose own settings size it; `nil` without any.
    package var kafkaRequests: MemoryBudget? {
        get { kafka.withLock { $0 } }
        set { kafka.withLock { $0 = newValue } }
    }
}
