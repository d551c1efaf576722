// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import Bytes
internal import Commands
internal import Faults

/// Several development servers that form a cluster, in one process.
enum DevCluster {
    /// The possible numbers of servers.
    static let counts = 1...9
    /// The distance between the ports of two servers.
    private static let portStep = 10

    /// Derives the settings of each server from those of a single one.
    ///
    /// Each server has a folder in the data directory, and ports ten above those of the one before;
    /// port 0 stays a free one.
    static func settings(_ count: Int, like single: Settings) throws(Fault) -> [Settings] {
        guard single.gossip.bind != nil else {
            throw Fault(
                .invalidValue, "a cluster requires gossip",
                hint: "Omit --gossip none.")
        }
        var first = single
        first.foundingServers = count
        if first.listen.peersAddress == nil {
            var address = first.listen.grpcAddress
            if address.port != 0 { address.port += 2 }
            first.listen.peersAddress = address
        }
        var all: [Settings] = []
        for index in 0..<count {
            var settings = first
            settings.nodeID += "-\(index + 1)"
            settings.dataDirectory += "/\(folderPrefix)\(index + 1)"
            try move(&settings.listen.grpcAddress, by: index)
            try move(&settings.listen.kafkaAddress, by: index)
            for (name, var listener) in first.listen.namedKafka {
                try move(&listener.address, by: index)
                settings.listen.namedKafka[name] = listener
            }
            try move(&settings.listen.adminAddress, by: index)
            try move(&settings.listen.schemasAddress, by: index)
            try move(&settings.listen.peersAddress, by: index)
            try move(&settings.gossip.bind, by: index)
            all.append(settings)
        }
        return all
    }

    private static func move(_ address: inout ListenAddress?, by index: Int) throws(Fault) {
        guard var moved = address else { return }
        try move(&moved, by: index)
        address = moved
    }

    private static func move(_ address: inout ListenAddress, by index: Int) throws(Fault) {
        guard address.port != 0 else { return }
        address.port += index * portStep
        guard address.port <= UInt16.max else {
            throw Fault(
                .invalidValue, "port \(address.port) for server \(index + 1) is out of range",
                hint: "Choose lower ports, or port 0.")
        }
    }

    // MARK: Data

    /// The name of a server's folder in the data directory, without the server's number.
    static let folderPrefix = "server-"

    /// Whether a name in the data directory is the folder of a server of a cluster.
    static func isFolder(_ name: String) -> Bool {
        name.hasPrefix(folderPrefix) && Int(name.dropFirst(folderPrefix.count)) != nil
    }
}

/// The message that clients can connect to the servers of a cluster.
struct ClusterReadyMessage: Equatable {
    /// A server and its addresses.
    struct Server: Equatable {
        var name: String
        var address: ListenAddress
        var kafka: ListenAddress?
        var gossip: ListenAddress?
        var peers: ListenAddress?
        var admin: ListenAddress?
        var schemas: ListenAddress?
        var dataDirectory: String
    }

    var servers: [Server]
    var dataDirectory: String
    var hasTLS = false
    var certificates: DevCertificates?
    /// Whether the user's `client.yaml` could lead the commands elsewhere.
    var hasClientFile = false
    var time: Duration

    /// The message for people, with the next steps.
    func text(_ style: Style) -> String {
        let lines = servers.map { server in
            let kafka = server.kafka.map { "    kafka \(style.bold("\($0)"))" } ?? ""
            return "  \(server.name)    grpc \(style.bold("\(server.address)"))\(kafka)\n"
        }
        return """
            \(style.green("✓")) \(servers.count) servers ready in \(HumanText.duration(time))    \
            data in \(dataDirectory)/\(DevCluster.folderPrefix)* (kept; --fresh wipes it)
            \(lines.joined())\(first.console(style))  \(hasTLS ? "" : "no TLS, ")no access rules: for development only

            \(first.nextSteps)
            """
    }

    /// The message of the first server alone.
    private var first: ReadyMessage {
        ReadyMessage(
            address: servers[0].address, kafka: servers[0].kafka, gossip: servers[0].gossip,
            admin: servers[0].admin, schemas: servers[0].schemas, dataDirectory: dataDirectory,
            hasTLS: hasTLS,
            certificates: certificates,
            hasClientFile: hasClientFile, time: time)
    }

    /// The message for programs: the fields of a single server for the first one, and all servers.
    var json: JSON {
        .object(
            first.fields + [
                .init(
                    "servers",
                    .array(
                        servers.map { server in
                            .object([
                                .init("name", .string(server.name)),
                                .init("address", .string("\(server.address)")),
                                .init("kafka", Self.text(server.kafka)),
                                .init("gossip", Self.text(server.gossip)),
                                .init("peers", Self.text(server.peers)),
                                .init("admin", Self.text(server.admin)),
                                .init("schemas", Self.text(server.schemas)),
                                .init("data_dir", .string(server.dataDirectory)),
                            ])
                        }))
            ])
    }

    private static func text(_ address: ListenAddress?) -> JSON {
        address.map { .string("\($0)") } ?? .null
    }
}
