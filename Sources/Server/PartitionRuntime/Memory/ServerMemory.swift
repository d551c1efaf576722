// SPDX-License-Identifier: Apache-2.0

package import Budgets
internal import ClusterCore
internal import Meters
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
    private let residentBytes: @Sendable () -> Int
    private let variable = Mutex(Variable())

    private struct Variable {
        var kafkaRequests: MemoryBudget?
        var standing = StandingMemory()
    }

    /// Standing memory of a client, which counts as long as this object lives.
    package final class Hold: Sendable {
        private let bytes: Int
        private let memory: ServerMemory

        fileprivate init(_ bytes: Int, in memory: ServerMemory) {
            self.bytes = bytes
            self.memory = memory
            memory.changeStanding { $0.clientBytes += bytes }
        }

        deinit {
            let bytes = bytes
            memory.changeStanding { $0.clientBytes -= bytes }
        }
    }

    package convenience init(_ settings: MemorySettings = MemorySettings()) {
        self.init(settings, residentBytes: { ProcessStats.anonymousBytes })
    }

    init(_ settings: MemorySettings, residentBytes: @escaping @Sendable () -> Int) {
        self.settings = settings
        self.residentBytes = residentBytes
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

    /// The memory that partitions, schemas and clients take outside of the budgets.
    package var standing: StandingMemory { variable.withLock { $0.standing } }

    /// Whether new connections and streams find no memory.
    ///
    /// The estimate is that of busy clients, so the resident memory has to confirm it. Resident memory
    /// alone would not do: the allocator keeps pages after a peak.
    package var refusesClients: Bool {
        guard settings.limit > 0 else { return false }
        let latest = variable.withLock { $0 }
        let spareBytes = buffers(with: latest).reduce(0) { $0 + $1.limit - $1.sizeMin }
        guard latest.standing.isExhausted(in: settings.limit, yielding: spareBytes) else {
            return false
        }
        return LimitUsage(resident: residentBytes(), of: settings.limit) != nil
    }

    /// Changes the standing memory; the budgets of requests and responses give up its excess in
    /// proportion to their sizes.
    package func changeStanding(_ change: (inout StandingMemory) -> Void) {
        resizeBuffers { change(&$0.standing) }
    }

    /// Counts bytes of a client as standing memory, until the result is released.
    package func holdForClient(_ bytes: Int) -> Hold { Hold(bytes, in: self) }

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
                latest.standing != applied.standing
                    || latest.kafkaRequests !== applied.kafkaRequests
            else { return }
            applied = latest
        }
    }

    private func buffers(with variable: Variable) -> [MemoryBudget] {
        [responses, forwarded, grpcRequests, variable.kafkaRequests].compactMap { $0 }
    }

    private func withhold(for variable: Variable) {
        let buffers = self.buffers(with: variable)
        let excess = variable.standing.excess(in: settings.limit)
        let total = buffers.reduce(0) { $0 + $1.limit }
        let fraction = min(1, Double(excess) / Double(max(1, total)))
        for budget in buffers { budget.withhold(Int(fraction * Double(budget.limit))) }
    }
}
