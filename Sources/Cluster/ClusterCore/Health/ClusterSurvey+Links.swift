// SPDX-License-Identifier: Apache-2.0

// Judges the links between servers that run.
extension ClusterSurvey {
    /// Whether the link between two servers fails in at least one direction.
    func isLinkCut(_ one: UInt32, _ other: UInt32) -> Bool {
        isLossy(one, other) || cannotConnect(from: one, to: other)
            || cannotConnect(from: other, to: one)
    }

    /// Whether a server is known to run although it has not answered, since a link to it is at fault.
    func isBehindFaultyLink(_ server: UInt32) -> Bool {
        !answers(server) && numbers.contains { report(of: $0)?.linkFaults.contains(server) == true }
    }

    private func isLossy(_ one: UInt32, _ other: UInt32) -> Bool {
        report(of: one)?.linkFaults.lossy.contains(other) == true
            || report(of: other)?.linkFaults.lossy.contains(one) == true
    }

    private func cannotConnect(from server: UInt32, to other: UInt32) -> Bool {
        report(of: server)?.cutLinks.contains(other) == true
            || report(of: other)?.linkFaults.outboundOnly.contains(server) == true
    }

    func judgeLinks(_ health: inout ClusterHealth) {
        let numbers = numbers
        for one in numbers {
            for other in numbers where one < other && isLinkCut(one, other) {
                // The two ends would lose each other with the server between them.
                health.allowsRestart = false
                health.problems.append(
                    isLossy(one, other) ? lossyLink(one, other) : cutLink(one, other))
            }
        }
    }

    private func lossyLink(_ one: UInt32, _ other: UInt32) -> ClusterProblem {
        ClusterProblem(
            "link-loses-packets", like: .serverSilent,
            "the link between \(name(one)) and \(name(other)) loses large packets",
            remedy: "Check the MTU of both machines and of the network between them, for example "
                + "with tracepath. Until then, the servers treat the link as cut, so do not stop "
                + "any other server.",
            servers: [one, other])
    }

    private func cutLink(_ one: UInt32, _ other: UInt32) -> ClusterProblem {
        let message =
            switch (cannotConnect(from: one, to: other), cannotConnect(from: other, to: one)) {
            case (true, true):
                "the link between \(name(one)) and \(name(other)) is cut; other servers reach both"
            case (true, false): oneWayCut(from: one, to: other)
            case (false, _): oneWayCut(from: other, to: one)
            }
        return ClusterProblem(
            "link-cut", like: .serverSilent, message,
            remedy: "In the network and the firewalls, check that the servers can reach each "
                + "other's listen.peers.address; their logs give the reason. Until then, replicas "
                + "on one of them get no records from leaders on the other, so do not stop any "
                + "other server.",
            servers: [one, other])
    }

    private func oneWayCut(from server: UInt32, to other: UInt32) -> String {
        let address = cluster.server(other)?.start.map { " at \($0.peersAddress)" } ?? ""
        return "\(name(server)) cannot connect to \(name(other))\(address), which is running"
    }
}
