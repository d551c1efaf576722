// SPDX-License-Identifier: Apache-2.0

/// The facts that decide whether a server is ready; initially those of a server that has just started.
///
/// Readiness describes one server. If it described the cluster, one failure would take all servers out
/// of their load balancer.
package struct Readiness: Sendable {
    /// A reason why a server is not ready, named by the word that probes see.
    package enum Obstacle: String, Sendable, CaseIterable {
        case removed, stopping, hung, isolated, starting
        case catchingUp = "catching-up"
        case full

        /// All words, for messages.
        package static var words: String { allCases.map(\.rawValue).joined(separator: ", ") }

        /// The reason for people.
        package var reason: String {
            switch self {
            case .removed: "the server was removed from its cluster"
            case .stopping: "the server is shutting down"
            case .hung: "the disk or a thread of the server is hung"
            case .isolated: "the server cannot reach a majority of its cluster"
            case .starting: "the server is recovering its logs or waiting for cluster metadata"
            case .catchingUp: "replicas on the server are catching up or are not voters yet"
            case .full: "the disk is full and writes are rejected"
            }
        }
    }

    package var acceptsClients = false
    /// Whether the server reaches a majority of the metadata log's voters.
    package var reachesCluster = false
    /// Whether the server has applied the cluster's record of its start.
    package var isStartRecorded = false
    /// See ``CatchUp``.
    package var hasCaughtUp = false
    package var isDiskFull = false
    package var isHung = false
    package var isStopping = false
    package var isRemoved = false

    package init() {}

    /// The reasons why the server is not ready, the most important first; empty if it is ready.
    package var obstacles: [Obstacle] {
        Obstacle.allCases.filter { obstacle in
            // A full disk can keep a server from recording its start and from catching up. Only that
            // cause is named, so that a probe which excludes it lets clients read and delete.
            switch obstacle {
            case .removed: isRemoved
            case .stopping: isStopping
            case .hung: isHung
            case .isolated: acceptsClients && !reachesCluster
            case .starting: !acceptsClients || !isStartRecorded && !isDiskFull
            case .catchingUp: isStartRecorded && !hasCaughtUp && !isDiskFull
            case .full: isDiskFull
            }
        }
    }
}
