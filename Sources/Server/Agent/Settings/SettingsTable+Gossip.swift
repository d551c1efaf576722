// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

extension SettingsTable {
    /// How servers find and watch each other.
    static let gossip: [SettingDefinition] = [
        .text(
            "cluster.name", \.clusterName, range: "1 to 64 characters of A-Z a-z 0-9 . _ -",
            about: """
                The cluster that the server belongs to. Servers of another one are refused, so that \
                a wrong address cannot make one cluster of two.
                """,
            isValid: isName
        ).shared,
        .count(
            "cluster.expect", \.expectedServers, in: 0...GossipAddress.seedsMax,
            about: """
                The number of servers that found a cluster together. gossip.seeds has to name just \
                these, in the same order everywhere. Once all of them are up, with unused data \
                directories, the first one founds the cluster, and the others join. So all servers can \
                have the same file. With 0, a new server with seeds never founds a cluster.
                """),
        .duration(
            "cluster.replace_after", \.replaceAfter, in: .seconds(10)...(.seconds(30 * 86_400)),
            about: """
                How long a server may be silent before its replicas are replaced by new ones on \
                other servers. The controller's setting counts, so give all servers the same.
                """
        ).shared,
        SettingDefinition(
            "cluster.feature_level_max", \.featureLevelMax, range: "number, 0 to 65535, or none",
            about: """
                The cluster's feature level is not raised above this while the server is a member, \
                which keeps a rollback possible. A value below the cluster's present level does not \
                lower it. With none there is no limit.
                """,
            render: { $0 == .max ? "none" : "\($0)" },
            parse: { text in
                ["none", ""].contains(text.lowercased())
                    ? UInt16.max : Quantity.integer(text).flatMap { UInt16(exactly: $0) }
            }),
        .size(
            "leader.replication.throttled.rate", \.copyBytesPerSecond, in: (64 << 10)...(1 << 40),
            about: """
                How much the server sends each second to replicas that are being built or are far \
                behind, all together. Raise it if replicas never catch up with their producers. New \
                records are not limited, and come first.
                """
        ).reloaded,
        .listener(
            "gossip.bind", \.gossip.bind,
            about: """
                Where the server gossips with the others, UDP and TCP. Port 0 takes one that is \
                free; none turns gossip off, and the server knows of no others. Addresses other \
                than loopback need keys, or insecure_allow_plaintext.
                """),
        .text(
            "gossip.advertise", \.gossip.advertise, range: "host:port, or nothing",
            about: """
                Where the other servers are told to gossip with this one; port 0 stands for the \
                port that is listened on. Nothing for the address listened on, or the machine's \
                first private address where that is all of them. A host name is looked up once, at \
                the start.
                """,
            isValid: { $0.isEmpty || ListenAddress($0) != nil }),
        SettingDefinition(
            "gossip.seeds", \.gossip.seeds,
            range:
                "host, host:port or [IPv6]:port, several with commas or spaces between, or nothing",
            about: """
                Servers to ask for the others; in the file a list will do. Port 8401 where none is \
                named. One that answers is enough, and one's own address does no harm, so all \
                servers can have the same list. They are asked again, their names looked up anew, \
                until another member is in view; a server that starts first waits for the others. With \
                listen.peers.address, start the first server of a new cluster without seeds, or set \
                cluster.expect: otherwise a new server with seeds joins a cluster and never founds one.
                """,
            takesList: true,
            render: { $0.map(\.description).joined(separator: ", ") },
            parse: GossipAddress.list),
        .text(
            "gossip.discover", \.gossip.discover, range: "host or host:port, or nothing",
            about: """
                A DNS name with the addresses of all servers, such as a headless Service of \
                Kubernetes; port 8401 where none is named. With cluster.expect, every address must \
                answer before a cluster is founded, so seeds that have all lost their data join the \
                remaining servers.
                """,
            isValid: { $0.isEmpty || GossipAddress.parse($0) != nil }),
        .choice(
            "gossip.profile", \.gossip.profile,
            about: """
                How far apart the servers are: lan finds a failure within seconds, wan allows for \
                the internet between sites, local is for several on one machine. All servers of a \
                cluster should have the same.
                """
        ).shared,
        .path(
            "gossip.keys.file", \.gossip.keysFile, isOptional: true,
            about: """
                A file with the keys that gossip is encrypted with: base64 of 16, 24 or 32 bytes, \
                one a line. The first one encrypts, all of them decrypt. All members need the same; \
                `openssl rand -base64 32` makes one. Keys are never given in settings themselves.
                """),
        .path(
            "gossip.keyring", \.gossip.keyring, isOptional: true,
            about: """
                A file that keeps the keys as `cordwood members keys` changes them: Serf's keyring \
                file, a JSON array of base64, which other users may not read. Where it exists, its keys \
                are taken and those of gossip.keys.file are not. Without it a restart goes back to \
                those.
                """),
    ]
}
