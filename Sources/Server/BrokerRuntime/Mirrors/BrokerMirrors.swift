// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import Meters

/// The mirrors of a server, as its broker uses them; `MirrorRuntime` implements them.
///
/// Any thread may call.
package protocol BrokerMirrors: Sendable {
    /// The current failures, for the server's report.
    var failures: [String] { get }

    /// Connects the mirrors to the broker, once it is open.
    func start(on broker: BrokerPort)
    /// Notes a change of the cluster's state, which has mirrors; may come before the start.
    func wake()
    /// Adds the metrics of the mirrored partitions that this server leads.
    func add(to page: inout MetricPage)
    /// Lists the transactions of sources that are open in the cluster's mirrored topics.
    func openTransactions() async throws(Fault) -> MirroredTransactions
    /// Ends all work, and closes the connections to the sources.
    func stop() async
}
