// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

extension SettingsTable {
    /// How servers find and watch each other.
    static let gossip: [SettingDefinition] = [
        .text(
            "cluster.name", \.clusterName, range: "1 to 64 characters of A-Z a-z 0-9 . _ -",
            about: """
                Name of the cluster. Servers with a different cluster name are rejected, so a \
                wrong address cannot merge two clusters.
                """,
            isValid: isName
        ).shared,
        .count(
            "cluster.expect", \.expectedServers, in: 0...GossipAddress.seedsMax,
            about: """
                Number of servers that bootstrap a new cluster. gossip.seeds must list exactly \
                these servers, in the same order everywhere. When all are running with unused data \
                directories, the first bootstraps the cluster and the others join, so all servers \
                can share one configuration file. With 0, a new server with seeds never bootstraps \
                a cluster.
                """),
        .duration(
            "cluster.replace_after", \.replaceAfter, in: .seconds(10)...(.seconds(30 * 86_400)),
            about: """
                How long a server may be unresponsive before its replicas are rebuilt on other \
                servers. The controller's value applies, so use the same value on all servers.
                """
        ).shared,
        SettingDefinition(
            "cluster.feature_level_max", \.featureLevelMax, range: "number, 0 to 65535, or none",
            about: """
                Maximum feature level of the cluster while this server is a member, which keeps a \
                rollback possible. A value below the current level does not lower it; none means \
                no limit.
                """,
            render: { $0 == .max ? "none" : "\($0)" },
            parse: { text in
                ["none", ""].contains(text.lowercased())
                    ? UInt16.max : Quantity.integer(text).flatMap { UInt16(exactly: $0) }
            }),
        .size(
            "leader.replication.throttled.rate", \.copyBytesPerSecond, in: (64 << 10)...(1 << 40),
            about: """
                Maximum total bytes per second that the server sends to new or lagging replicas. \
                Raise it if replicas never catch up with producers. Replication of new records is \
                not throttled and has priority.
                """
        ).reloaded,
        .listener(
            "gossip.bind", \.gossip.bind,
            about: """
                Listen address for gossip (UDP and TCP). Port 0 selects a free port; none disables \
                gossip and the discovery of other servers. Non-loopback addresses require gossip \
                keys or insecure_allow_plaintext.
                """),
        .text(
            "gossip.advertise", \.gossip.advertise, range: "host:port, or empty",
            about: """
                Gossip address advertised to other servers; port 0 means the listen port. If \
                empty, the listen address is used, or the machine's first private address when \
                listening on all interfaces. A host name is resolved once, at startup.
                """,
            isValid: { $0.isEmpty || ListenAddress($0) != nil }),
        SettingDefinition(
            "gossip.seeds", \.gossip.seeds,
            range:
                "a comma- or space-separated list of host, host:port or [IPv6]:port, or empty",
            about: """
                Seed servers used to discover the cluster; the file also accepts a YAML list. The \
                default port is 8401. One reachable seed is enough, and the list may include this \
                server, so all servers can share it. Seeds are resolved and contacted repeatedly \
                until another member is found; a server that starts first waits for the others. \
                With listen.peers.address, start the first server of a new cluster without seeds, \
                or set cluster.expect: otherwise a new server with seeds only joins an existing \
                cluster and never bootstraps one.
                """,
            takesList: true,
            render: { $0.map(\.description).joined(separator: ", ") },
            parse: GossipAddress.list),
        .text(
            "gossip.discover", \.gossip.discover, range: "host or host:port, or empty",
            about: """
                DNS name that resolves to all servers, such as a Kubernetes headless Service. The \
                default port is 8401. With cluster.expect, every address must respond before a \
                cluster is bootstrapped, so seeds that have all lost their data join the remaining \
                servers.
                """,
            isValid: { $0.isEmpty || GossipAddress.parse($0) != nil }),
        .choice(
            "gossip.profile", \.gossip.profile,
            about: """
                Timing profile for failure detection: lan detects a failure within seconds, wan \
                tolerates internet latency between sites, local is for servers on one machine. Use \
                the same value on all servers.
                """
        ).shared,
        .path(
            "gossip.keys.file", \.gossip.keysFile, isOptional: true,
            about: """
                File with the gossip encryption keys, one per line, each 16, 24 or 32 bytes in \
                base64. The first key encrypts; all keys decrypt. All members need the same keys. \
                Generate one with `openssl rand -base64 32`. Keys cannot be specified directly in \
                settings.
                """),
        .path(
            "gossip.keyring", \.gossip.keyring, isOptional: true,
            about: """
                File that persists changes made by `cordwood members keys`, in Serf's keyring \
                format (a JSON array of base64 keys). It must not be readable by other users. If \
                it exists, it overrides gossip.keys.file. Without it, a restart reverts to the \
                keys in gossip.keys.file.
                """),
    ]
}
