// SPDX-License-Identifier: Apache-2.0

// Judges the links between servers that run.
extension ClusterSurvey {
    /// Whether the link between two servers is cut in at least one direction.
    func isLinkCut(_ one: UInt32, _ other: UInt32) -> Bool {
        needsDetour(from: one, to: other) || needsDetour(from: other, to: one)
    }

    private func needsDetour(from server: UInt32, to other: UInt32) -> Bool {
        report(of: server)?.cutLinks.contains(other) == true
    }

    func judgeLinks(_ health: inout ClusterHealth) {
        let numbers = numbers
        for one in numbers {
            for other in numbers where one < other && isLinkCut(one, other) {
                // The two ends would lose each other with the server between them.
                health.allowsRestart = false
                health.problems.append(cutLink(one, other))
            }
        }
    }

    private func cutLink(_ one: UInt32, _ other: UInt32) -> ClusterProblem {
        let message =
            switch (needsDetour(from: one, to: other), needsDetour(from: other, to: one)) {
            case (true, true):
                "the link between \(name(one)) and \(name(other)) is cut; other servers reach both"
            case (true, false): oneWayCut(from: one, to: other)
            case (false, _): oneWayCut(from: other, to: one)
            }
        return ClusterProblem(
            "link-cut", like: .serverSilent, message,
            remedy: "Check the network and the firewalls between the two machines; the servers' "
                + "logs give the reason. Until then, replicas on one of them get no records from "
                + "leaders on the other, so do not stop any other server.",
            servers: [one, other])
    }

    private func oneWayCut(from server: UInt32, to other: UInt32) -> String {
        let address = cluster.server(other)?.start.map { " at \($0.peersAddress)" } ?? ""
        return
            "\(name(server)) cannot connect to \(name(other))\(address), although other servers can"
    }
}
