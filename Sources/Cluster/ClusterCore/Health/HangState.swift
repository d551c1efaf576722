// SPDX-License-Identifier: Apache-2.0

/// Whether a server is hung, and how it then treats its clients and the other servers.
package enum HangState: Sendable, Equatable {
    case working
    /// Too few other servers work to take over, so the server does what it can, and its clients wait.
    case hung(Hang)
    /// The server acts as if it were down: its replicas send nothing, and it turns clients away.
    case standingAside(Hang)

    /// The fewest other servers that can elect a leader: a majority of three voters.
    private static let successorsMin = 2

    /// The state of the hung server that has made a survey.
    ///
    /// A connected server counts as working unless it reports a hang: it may be too busy to answer.
    package init(_ hang: Hang, by survey: ClusterSurvey) {
        let count = survey.connected.count { $0 != survey.asker && survey.hangs[$0] == nil }
        // With a hung thread, the server's replicas may still work, and a majority may need them.
        let isDispensable =
            hang.cause == .disk
            || count >= survey.cluster.servers.count - 1
                && survey.hangs.keys.allSatisfy { $0 == survey.asker }
        self = count >= Self.successorsMin && isDispensable ? .standingAside(hang) : .hung(hang)
    }

    package var hang: Hang? {
        switch self {
        case .working: nil
        case .hung(let hang), .standingAside(let hang): hang
        }
    }

    package var isStandingAside: Bool { if case .standingAside = self { true } else { false } }

    /// Whether a load balancer should avoid the server.
    ///
    /// If the same thread hangs on all servers, they still serve the requests that do not need it.
    package var preventsReadiness: Bool { isStandingAside || hang?.cause == .disk }

    /// Whether a restart helps: it ends a hung thread but mends no disk, and other servers must work.
    package var needsRestart: Bool { isStandingAside && hang?.cause == .thread }
}
