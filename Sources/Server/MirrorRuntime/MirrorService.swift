// SPDX-License-Identifier: Apache-2.0

package import BrokerRuntime
package import ClusterCore
internal import Completions
package import Faults
package import Logging
package import Meters
package import MirrorCore
internal import PartitionRuntime
internal import Synchronization
internal import Threading

/// The way to a server's ``MirrorCore/MirrorNode`` from other threads.
///
/// Any thread may call.
package final class MirrorService: BrokerMirrors {
    let links: [String: any SourceLink]
    let logger: Logger
    let thread = NodeThread<BrokerMirrorHost>()
    /// The state of the node after its last turn.
    let stats = Mutex(MirrorStats())

    private let settings: MirrorSettings
    /// The broker's pool for calls that block; `nil` before the start.
    private let readers = Mutex<JobPool?>(nil)

    /// Creates the mirrors for a broker that is about to open.
    ///
    /// - Parameter links: A link for each source of the settings, closed with the broker.
    package init(_ settings: MirrorSettings, links: [String: any SourceLink], logger: Logger) {
        self.settings = settings
        self.links = links
        self.logger = logger
    }

    package var failures: [String] { stats.withLock { $0.failures } }

    package func start(on broker: BrokerPort) {
        for kind in MirrorNode.callKinds {
            broker.register(kind) { [thread] payload throws(Fault) in
                try await thread.request {
                    $0.node.answer(kind: kind.rawValue, payload: payload, then: $1)
                }
            }
        }
        var settings = settings
        settings.sources = settings.sources.filter { links[$0.key] != nil }
        settings.messageBytesLimit = broker.messageBytesLimit
        settings.deadLetterPrefix = broker.deadLetterPrefix
        let disk = broker.replicas.disk
        readers.withLock { $0 = disk.readers }
        thread.start(clock: disk.clock.monotonic) { [self, settings] in
            disk.threads.addCurrent(as: .sole("mirror"))
            return BrokerMirrorHost(self, settings: settings, on: broker)
        }
    }

    package func wake() { thread.wake() }

    package func add(to page: inout MetricPage) {
        let stats = stats.withLock { $0 }
        for topic in stats.topics {
            let labels = [topic.mirror, topic.name]
            page.add(.mirrorLagOffsets, Double(topic.lagOffsets), labels)
            page.add(.mirrorLagSeconds, Double(topic.lagMilliseconds) / 1000, labels)
            page.add(.mirrorStoppedPartitions, Double(topic.stoppedCount), labels)
        }
        for (mirror, milliseconds) in stats.importAges {
            page.add(.mirrorImportAge, Double(milliseconds) / 1000, [mirror])
        }
    }

    package func openTransactions() async throws(Fault) -> MirroredTransactions {
        try await thread.request { $0.node.commands.listTransactions(then: $1) }
    }

    package func stop() async {
        guard let readers = readers.withLock({ $0 }) else {
            preconditionFailure("the mirrors were stopped before their start")
        }
        await thread.stop(waitingOn: readers)
        for link in links.values { await link.close() }
    }
}
