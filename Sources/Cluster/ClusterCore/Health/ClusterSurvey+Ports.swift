// SPDX-License-Identifier: Apache-2.0

extension ServerReport.ClientPort {
    /// The remedy for a port that is weaker than the others.
    public static let remedy =
        "Give its clients a certificate, a password or a token, then set auth.required to true. "
        + "The Kafka port also needs kafka.sasl.mechanisms or required client certificates, and a "
        + "named listener the same in its own settings."

    /// The names of the ports that accept unauthenticated clients although another port does not.
    ///
    /// - Parameter others: The ports to compare with.
    public static func weaker(in ports: [Self], than others: [Self]) -> [String] {
        guard others.contains(where: \.requiresAuthentication) else { return [] }
        return ports.filter { !$0.requiresAuthentication }.map(\.name)
    }
}

extension ClusterSurvey {
    /// Names the ports that are weaker than a port of any server, since all serve the same data.
    func judgeClientPorts(_ health: inout ClusterHealth) {
        let all = numbers.flatMap { report(of: $0)?.clientPorts ?? [] }
        for server in numbers {
            let names = ServerReport.ClientPort.weaker(
                in: report(of: server)?.clientPorts ?? [], than: all)
            guard !names.isEmpty else { continue }
            let ports = names.joined(separator: ", ") + (names.count == 1 ? " port" : " ports")
            health.problems.append(
                ClusterProblem(
                    .unauthenticatedPort, isWarning: true,
                    "\(name(server)) accepts unauthenticated clients on its \(ports), while other "
                        + "ports require authentication",
                    remedy: ServerReport.ClientPort.remedy, servers: [server]))
        }
    }
}
