// swift-tools-version: 6.2
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

/// Settings of every Swift module.
let shared: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    // The checks take a seventh of the instructions of a small append. Tests and the simulator keep them.
    .unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release)),
]

/// Settings of pure modules: unsafe code must be marked with `unsafe`.
let pure: [SwiftSetting] = shared + [.strictMemorySafety()]

/// Settings of modules with generated code, which does not follow the upcoming language features.
let generated: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .treatAllWarnings(as: .error),
]

let grpcCore: Target.Dependency = .product(name: "GRPCCore", package: "grpc-swift-2")
let grpcTransport: Target.Dependency = .product(
    name: "GRPCNIOTransportHTTP2Posix", package: "grpc-swift-nio-transport")
let grpcProtobuf: Target.Dependency = .product(
    name: "GRPCProtobuf", package: "grpc-swift-protobuf")
let swiftProtobuf: Target.Dependency = .product(name: "SwiftProtobuf", package: "swift-protobuf")
let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioEmbedded: Target.Dependency = .product(name: "NIOEmbedded", package: "swift-nio")
let nioTLS: Target.Dependency = .product(name: "NIOTLS", package: "swift-nio")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let http2: Target.Dependency = .product(name: "NIOHTTP2", package: "swift-nio-http2")
let hpack: Target.Dependency = .product(name: "NIOHPACK", package: "swift-nio-http2")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let lifecycle: Target.Dependency = .product(
    name: "ServiceLifecycle", package: "swift-service-lifecycle")
let arguments: Target.Dependency = .product(
    name: "ArgumentParser", package: "swift-argument-parser")
let metrics: Target.Dependency = .product(name: "CoreMetrics", package: "swift-metrics")
let tracing: Target.Dependency = .product(name: "Tracing", package: "swift-distributed-tracing")
let grpcInProcess: Target.Dependency = .product(
    name: "GRPCInProcessTransport", package: "grpc-swift-2")
let hummingbird: Target.Dependency = .product(name: "Hummingbird", package: "hummingbird")
let hummingbirdCore: Target.Dependency = .product(name: "HummingbirdCore", package: "hummingbird")
let asyncAlgorithms: Target.Dependency = .product(
    name: "AsyncAlgorithms", package: "swift-async-algorithms")
let nioHTTPTypes: Target.Dependency = .product(name: "NIOHTTPTypes", package: "swift-nio-extras")
let httpTypes: Target.Dependency = .product(name: "HTTPTypes", package: "swift-http-types")
let httpClient: Target.Dependency = .product(name: "AsyncHTTPClient", package: "async-http-client")
let metricsTesting: Target.Dependency = .product(
    name: "MetricsTestKit", package: "swift-metrics")
let tls: Target.Dependency = .product(name: "NIOSSL", package: "swift-nio-ssl")
let certificates: Target.Dependency = .product(name: "X509", package: "swift-certificates")
let asn1: Target.Dependency = .product(name: "SwiftASN1", package: "swift-asn1")
let crypto: Target.Dependency = .product(name: "Crypto", package: "swift-crypto")
let cryptoExtras: Target.Dependency = .product(name: "CryptoExtras", package: "swift-crypto")
let jwt: Target.Dependency = .product(name: "JWTKit", package: "jwt-kit")
let yams: Target.Dependency = .product(name: "Yams", package: "Yams")

/// A module in `Sources/PATH`, named like its folder.
func module(
    _ path: String, _ dependencies: [Target.Dependency] = [], exclude: [String] = [],
    settings: [SwiftSetting] = shared
) -> Target {
    .target(
        name: name(path), dependencies: dependencies, path: "Sources/\(path)", exclude: exclude,
        swiftSettings: settings)
}

/// A program in `Sources/PATH`, named like its folder.
func program(
    _ path: String, _ dependencies: [Target.Dependency], settings: [SwiftSetting] = shared
) -> Target {
    .executableTarget(
        name: name(path), dependencies: dependencies, path: "Sources/\(path)",
        swiftSettings: settings)
}

/// A benchmark in `Benchmarks/FOLDER`.
func benchmark(_ name: String, in folder: String, _ dependencies: [Target.Dependency]) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies, path: "Benchmarks/\(folder)", swiftSettings: shared)
}

/// Tests in `Tests/PATH`, which mirrors `Sources`; they also depend on their module and its dependencies.
func tests(
    _ path: String, _ dependencies: [Target.Dependency] = [], exclude: [String] = [],
    settings: [SwiftSetting] = shared
) -> Target {
    .testTarget(
        name: name(path), dependencies: dependencies, path: "Tests/\(path)", exclude: exclude,
        swiftSettings: settings)
}

func name(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }

let package = Package(
    name: "cordwood",
    // For CordwoodClient, which needs `Array.span`. The other products require Linux.
    platforms: [.macOS(.v26)],
    products: [
        .executable(name: "cordwood", targets: ["cordwood"]),
        .executable(name: "simulate", targets: ["simulate"]),
        .library(name: "CordwoodClient", targets: ["CordwoodClient"]),
        .library(name: "CordwoodTesting", targets: ["CordwoodTesting"]),
        .library(
            name: "CordwoodLog",
            targets: [
                "Bytes", "Records", "Disk", "PosixDisk", "CommitLog", "Traces", "BrokerRuntime",
            ]),
        .library(
            name: "CordwoodSerf", targets: ["SerfWire", "SwimCore", "SerfCore", "Membership"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.0"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-crypto", from: "4.5.0"),
        .package(url: "https://github.com/apple/swift-certificates", from: "1.21.0"),
        .package(url: "https://github.com/apple/swift-asn1", from: "1.7.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.0"),
        .package(url: "https://github.com/apple/swift-http-types", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-async-algorithms", from: "1.1.0"),
        .package(url: "https://github.com/apple/swift-nio-extras", from: "1.34.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.0"),
        .package(url: "https://github.com/vapor/jwt-kit", from: "5.7.0"),
        .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0", traits: []),
        .package(url: "https://github.com/grpc/grpc-swift-2", from: "2.4.0"),
        .package(url: "https://github.com/grpc/grpc-swift-nio-transport", from: "2.9.0"),
        .package(url: "https://github.com/grpc/grpc-swift-protobuf", from: "2.4.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
        .package(
            url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.0", traits: []),
    ],
    targets: [
        // Bytes, records, codecs, error codes.
        .target(name: "CChecksum", path: "Sources/Base/CChecksum"),
        .target(
            name: "CCodecs", path: "Sources/Base/CCodecs", linkerSettings: [.linkedLibrary("dl")]),
        .systemLibrary(name: "CZlib", path: "Sources/Base/CZlib"),
        module("Base/Bytes", ["CChecksum"], settings: pure),
        module("Base/Positions", settings: pure),
        module("Base/Faults", settings: pure),
        module("Base/Sharing", settings: pure),
        module("Base/Expressions", ["Bytes"], settings: pure),
        module("Base/Records", ["Positions", "Bytes"], settings: pure),
        module("Base/Compression", ["CZlib", "CCodecs"], settings: pure),
        module("Base/Repeats"),
        module("Base/Threading", ["Sharing", "Faults", deque]),
        module("Base/Budgets", ["Threading", "Faults", deque]),
        module("Base/Sockets", [nioCore, logging]),
        .target(name: "CX509", dependencies: [tls], path: "Sources/Base/CX509"),
        module(
            "Base/Encryption",
            [
                "CX509", "Faults", "Sockets", nioCore, nioTLS, tls, certificates, asn1, crypto,
                logging,
            ]),
        module("Base/WebClient", ["Encryption", httpClient, nioCore, tls]),

        // Files, and the log in them.
        .target(name: "CSystemCalls", path: "Sources/Storage/CSystemCalls"),
        module("Storage/Disk", settings: pure),
        module("Storage/Buckets", settings: pure),
        module("Storage/PosixDisk", ["Disk", "Threading", "CSystemCalls"]),
        module(
            "Storage/ObjectStore",
            [
                "Buckets", "WebClient", "Encryption", "Bytes", httpClient, nioCore,
                nioPosix, nioHTTP1, tls, crypto, logging,
            ]),
        module("Storage/SimulatedDisk", ["Buckets", "Disk", "Bytes"]),
        module(
            "Storage/CommitLog", ["Disk", "Compression", "Records", "Sharing", "Bytes"],
            settings: pure),

        // Raft, and replicas of a log.
        module("Consensus/RaftCore", ["Positions", "Bytes", deque], settings: pure),
        module(
            "Consensus/Replication",
            ["RaftCore", "CommitLog", "Disk", "Records", "Sharing", "Bytes", deque], settings: pure),
        module(
            "Consensus/Peers",
            [
                "Replication", "CommitLog", "Encryption", "Sockets", "Records", "Repeats", "Faults",
                "Bytes",
                nioCore, nioPosix, crypto, deque, logging,
            ]),

        // Serf: members of a cluster find each other.
        module("Gossip/SerfWire", ["Bytes", "CZlib"], settings: pure),
        module("Gossip/SwimCore", ["SerfWire", "Bytes"], settings: pure),
        module(
            "Gossip/SerfCore", ["SwimCore", "SerfWire", "Expressions", "Bytes"], settings: pure),
        module(
            "Gossip/Membership",
            [
                "SerfCore", "SwimCore", "SerfWire", "Sockets", "Bytes", nioCore, nioPosix, crypto,
                lifecycle, logging, metrics,
            ]),

        // Schemas of records, and the decisions of their registry.
        module("Schemas/Schemas", ["Expressions", "Records", "Bytes"], settings: pure),
        module(
            "Schemas/Registry",
            ["Schemas", "ClusterCore", "Compression", "Records", "Faults", "Bytes"],
            settings: pure),

        // Access rules, topics and consumer groups.
        module("Cluster/Completions", ["Faults", "Bytes", deque], settings: pure),
        module("Cluster/AccessCore", ["Faults", "Bytes"], settings: pure),
        module("Cluster/ClusterCore", ["AccessCore", "Faults", "Bytes"], settings: pure),
        module(
            "Cluster/ArchiveCore",
            ["Buckets", "ClusterCore", "CommitLog", "Disk", "Records", "Sharing", "Bytes"],
            settings: pure),
        module("Cluster/Participation", ["Records", "Bytes"], settings: pure),
        module("Cluster/GroupCore", ["Participation", "Records", "Bytes"], settings: pure),
        module(
            "Cluster/TransactionCore", ["GroupCore", "Participation", "Records", "Bytes", deque],
            settings: pure),

        // The pure parts of a server: its replicas, its control plane, its coordinators.
        module(
            "Cluster/HostCore",
            [
                "ArchiveCore", "Buckets", "Participation", "ClusterCore", "Replication", "RaftCore",
                "CommitLog", "Disk",
                "Records", "Faults", "Bytes", deque,
            ], settings: pure),
        module(
            "Cluster/ControlCore",
            [
                "ArchiveCore", "Buckets", "TransactionCore", "GroupCore", "Participation",
                "HostCore", "ClusterCore", "AccessCore", "Replication", "RaftCore", "CommitLog",
                "Completions", "Disk", "Records", "Faults", "Bytes", deque,
            ], settings: pure),
        module(
            "Cluster/Coordination",
            [
                "TransactionCore", "GroupCore", "Participation", "Replication", "Records", "Faults",
                "Expressions", "Bytes", deque,
            ],
            settings: pure),
        module(
            "Cluster/ShareCore",
            [
                "ArchiveCore", "Completions", "GroupCore", "ClusterCore", "CommitLog", "Records",
                "Faults",
                "Bytes", deque,
            ],
            settings: pure),

        module(
            "Cluster/MirrorCore",
            [
                "KafkaProtocol", "ControlCore", "HostCore", "GroupCore", "ClusterCore",
                "AccessCore", "Completions",
                "Replication", "CommitLog", "Records", "Faults", "Bytes", deque,
            ], settings: pure),

        // The broker's threads, and the program around them.
        module("Server/Telemetry", ["Faults", "Bytes", logging]),
        module(
            "Server/Conventions", ["ClusterCore", "Faults", "Bytes", nioCore, yams, logging]),
        module("Server/Meters", [metrics]),
        module("Server/Traces", ["Meters", "Bytes", tracing]),
        module(
            "Server/PartitionRuntime",
            [
                "ArchiveCore", "Buckets", "Budgets", "Participation",
                "HostCore", "Threading", "Traces", "Meters", "ClusterCore", "Replication",
                "RaftCore", "CommitLog", "Disk", "Records", "Repeats", "Faults", "Sharing", "Bytes",
                deque,
                logging,
            ]),
        module(
            "Server/Coordinators",
            [
                "TransactionCore", "Participation",
                "PartitionRuntime", "Coordination", "HostCore", "GroupCore", "ClusterCore",
                "Replication", "Threading", "Records", "Faults", "Bytes", deque, logging,
            ]),
        module("Server/Members", ["ClusterCore", "Faults"]),
        module(
            "Server/Callers",
            [
                "PartitionRuntime", "Tokens", "ClusterCore", "AccessCore", "Records", "Faults",
                "Bytes", deque,
            ]),
        module(
            "Server/Issuers",
            [
                "Callers", "Tokens", "Meters", "ClusterCore", "AccessCore", "Faults", "Bytes", jwt,
                "Encryption", "WebClient", httpClient, nioCore, nioPosix, nioHTTP1, tls, logging,
            ]),
        module(
            "Server/BrokerRuntime",
            [
                "ArchiveCore", "Buckets", "TransactionCore", "Participation",
                "ShareCore", "Callers", "Members", "Coordination", "Registry",
                "Schemas", "Tokens", "Completions",
                "Coordinators", "PartitionRuntime", "ControlCore", "HostCore", "Threading",
                "Traces", "Meters", "GroupCore", "ClusterCore", "AccessCore", "Replication",
                "CommitLog", "Disk", "Records", "Repeats", "Faults", "Bytes", deque, logging,
            ]),
        module(
            "Server/MirrorRuntime",
            [
                "BrokerRuntime", "MirrorCore", "PartitionRuntime", "ControlCore", "HostCore",
                "GroupCore", "ClusterCore", "AccessCore", "Completions", "Replication", "Threading",
                "Meters", "Records", "Faults", logging,
            ]),
        module(
            "Server/Admin",
            [
                "LogAPI", "BrokerRuntime", "Registry", "Schemas", "ClusterCore", "AccessCore",
                "Issuers", "Tokens", "Meters", "Encryption",
                "Sockets", "Records",
                "Faults", "Bytes", hummingbird, hummingbirdCore, httpTypes, asyncAlgorithms,
                grpcCore,
                grpcInProcess, grpcProtobuf, swiftProtobuf, nioCore, nioHTTPTypes, lifecycle,
                logging,
            ],
            exclude: ["Console"]),
        module(
            "Server/Agent",
            [
                "Admin", "LogService", "KafkaService", "Sasl", "BrokerRuntime", "Telemetry",
                "TransactionCore", "Traces", "Meters", "GroupCore", "ClusterCore", "AccessCore",
                "Issuers", "Tokens", "Peers", "HostCore", "ObjectStore", "Buckets",
                "KafkaClient", "MirrorRuntime", "MirrorCore", "WebClient", "Conventions",
                "Replication", "Membership", "SerfCore", "SwimCore", "SerfWire", "PosixDisk",
                "CSystemCalls", "Disk", "Encryption", "Sockets", "Records", "Faults", "Bytes",
                grpcCore, grpcInProcess, grpcTransport, httpClient, nioCore, nioPosix,
                nioHTTP1, http2, hpack, tls, lifecycle, crypto, logging,
            ]),

        // Kafka's protocol and gRPC.
        module(
            "Protocols/Sasl", ["AccessCore", "Bytes", crypto, cryptoExtras], settings: pure),
        module("Protocols/Tokens", ["AccessCore", "Bytes"], settings: pure),
        module("Protocols/KafkaProtocol", ["Bytes"], exclude: ["Definitions"], settings: pure),
        module(
            "Protocols/KafkaClient",
            [
                "MirrorCore", "Budgets", "KafkaProtocol", "Sasl", "AccessCore",
                "Encryption", "Faults", "Bytes", nioCore, nioPosix, deque,
            ]),
        module(
            "Protocols/KafkaService",
            [
                "TransactionCore", "Participation", "Tokens", "ShareCore",
                "KafkaProtocol", "Sasl", "BrokerRuntime", "Traces", "Meters", "GroupCore",
                "ClusterCore", "AccessCore", "CommitLog", "Encryption", "Sockets", "Records",
                "Repeats", "Faults", "Bytes", nioCore, nioPosix, nioTLS, deque, logging,
            ]),
        module(
            "Protocols/LogAPI",
            [
                "AccessCore", "Records", "Faults", "Bytes", grpcCore, grpcProtobuf, swiftProtobuf,
            ], settings: generated),
        module("Protocols/GoAway", [grpcCore, grpcTransport, nioCore, http2]),
        module(
            "Protocols/LogService",
            [
                "TransactionCore", "GoAway", "LogAPI", "BrokerRuntime", "Registry", "Schemas",
                "Tokens", "Threading", "Traces", "MirrorRuntime", "MirrorCore",
                "Meters", "GroupCore", "ClusterCore", "AccessCore", "CommitLog", "Encryption",
                "Records", "Faults", "Bytes", grpcCore, grpcTransport, grpcProtobuf, swiftProtobuf,
                nioCore, http2, hpack, deque, logging,
            ]),

        // The client library, the test server, the command line.
        module(
            "Client/CordwoodClient",
            [
                "LogAPI", "Encryption", "AccessCore", "Compression", "Records", "Faults", "Bytes",
                "GoAway", grpcCore, grpcTransport, grpcProtobuf, nioCore, nioPosix, deque, logging,
                "Tokens", lifecycle,
            ]),
        module(
            "Client/CordwoodTesting",
            ["CordwoodClient", "Agent", "BrokerRuntime", "SimulatedDisk", "Disk", logging]),
        module(
            "Client/Certificates",
            [
                "Encryption", "Records", "Faults", "Bytes", nioCore, nioPosix, tls, certificates,
                asn1, crypto,
            ]),
        module(
            "Client/Commands",
            [
                "CordwoodClient", "Certificates", "Conventions", "Sasl", "Telemetry", "Traces",
                "ClusterCore", "AccessCore", "CommitLog", "PosixDisk", "Disk",
                "Records", "Faults",
                "Bytes", "LogAPI", "Schemas", "Issuers", "Tokens", "Encryption", "WebClient",
                "Expressions",
                arguments, httpClient, nioCore, nioHTTP1, tls, logging,
            ]),
        module(
            "Client/ServerCommands",
            [
                "Commands", "Agent", "CordwoodClient", "Certificates", "Conventions",
                "KafkaProtocol", "Telemetry", "ClusterCore", "Membership", "SerfCore", "SerfWire",
                "HostCore", "Replication", "CommitLog", "PosixDisk", "Disk", "Records", "Faults",
                "Bytes", arguments, logging,
            ]),
        .target(name: "CDispatchGuard", path: "Sources/Client/CDispatchGuard"),
        program("Client/cordwood", ["ServerCommands", "CDispatchGuard"]),

        // Seeded clusters, with oracles that check them.
        module("Simulation/SimulationCore", ["Bytes"], settings: pure),
        module(
            "Simulation/Simulation",
            [
                "SimulationCore", "GroupCore", "Participation", "Replication", "RaftCore",
                "CommitLog",
                "SimulatedDisk", "Disk", "Records", "Positions", deque,
            ]),
        module(
            "Simulation/GossipSimulation",
            ["SimulationCore", "SerfCore", "SwimCore", "SerfWire"], settings: pure),
        module(
            "Simulation/ServerSimulation",
            [
                "TransactionCore", "Participation",
                "MirrorCore", "KafkaProtocol", "ArchiveCore", "Buckets", "SimulationCore",
                "ShareCore", "ControlCore", "Completions",
                "Coordination", "HostCore",
                "GroupCore",
                "ClusterCore", "Replication", "RaftCore", "CommitLog", "SimulatedDisk", "Disk",
                "Records", "Faults", "Bytes", deque,
            ]),
        program(
            "Simulation/simulate",
            ["ServerSimulation", "GossipSimulation", "Simulation", "SimulationCore", arguments]),

        // Benchmarks
        .target(
            name: "Measuring", dependencies: ["PosixDisk"], path: "Benchmarks/Measuring",
            swiftSettings: shared),
        benchmark(
            "bench-storage", in: "Storage",
            [
                "Measuring", "BrokerRuntime", "AccessCore", "CommitLog", "PosixDisk", "Disk",
                "Records", "Faults", logging,
            ]),
        benchmark(
            "bench-replication", in: "Replication",
            [
                "Measuring", "BrokerRuntime", "Replication", "RaftCore", "CommitLog", "PosixDisk",
                "Disk", "Records", logging,
            ]),
        benchmark(
            "bench-grpc", in: "Grpc",
            [
                "Measuring", "CordwoodTesting", "LogAPI", "Agent", "ClusterCore", "PosixDisk",
                "Records", grpcCore, grpcTransport, swiftProtobuf, nioPosix, logging,
            ]),
        benchmark("bench-groups", in: "Groups", ["Measuring", "GroupCore"]),
        benchmark("bench-gossip", in: "Gossip", ["Measuring", "Membership", "SerfCore", logging]),

        // Tests
        .target(
            name: "TestSupport", dependencies: ["SimulatedDisk", "Disk", "Bytes", logging],
            path: "Tests/TestSupport", swiftSettings: shared),
        .target(
            name: "SecuritySupport", dependencies: ["Bytes", certificates, asn1, crypto],
            path: "Tests/SecuritySupport", swiftSettings: shared),
        .target(
            name: "BrokerSupport",
            dependencies: [
                "BrokerRuntime", "ClusterCore", "Replication", "Disk", "Faults", "Bytes", logging,
            ], path: "Tests/BrokerSupport", swiftSettings: shared),
        tests("Base/BytesTests"),
        tests("Base/ExpressionsTests"),
        tests("Base/RecordsTests", ["TestSupport"], exclude: ["Golden"]),
        tests(
            "Base/CompressionTests", ["TestSupport", "Bytes"],
            exclude: ["Golden"]),
        tests("Base/EncryptionTests", ["TestSupport", "SecuritySupport", nioEmbedded, nioPosix]),
        tests("Base/ThreadingTests"),
        tests("Base/BudgetsTests"),
        tests("Storage/DiskTests", ["SimulatedDisk", "PosixDisk", "CSystemCalls", "Bytes"]),
        tests(
            "Storage/CommitLogTests", ["TestSupport", "SimulatedDisk", "PosixDisk"],
            exclude: ["Golden/Files"]),
        tests("Storage/ObjectStoreTests", ["Threading"]),
        tests("Consensus/RaftCoreTests"),
        tests("Consensus/RaftScenariosTests", ["RaftCore", "Positions"], exclude: ["Scenarios"]),
        tests(
            "Consensus/ReplicationTests", ["TestSupport", "SimulatedDisk", "Positions"],
            exclude: ["Golden"]),
        tests(
            "Consensus/PeersTests", ["TestSupport", "RaftCore", nioEmbedded],
            exclude: ["Golden"]),
        tests("Gossip/SerfWireTests", exclude: ["Golden"]),
        tests("Gossip/SwimCoreTests"),
        tests("Gossip/SerfCoreTests"),
        tests("Gossip/MembershipTests", ["TestSupport", metricsTesting]),
        tests(
            "Gossip/SerfAgentTests",
            [
                "TestSupport", "Membership", "SerfCore", "SwimCore", "SerfWire", "Bytes", nioCore,
                nioPosix, lifecycle, logging,
            ]),
        tests("Schemas/SchemasTests", exclude: ["Samples"]),
        tests("Schemas/RegistryTests"),
        tests("Cluster/AccessCoreTests", ["TestSupport"]),
        tests("Cluster/ArchiveCoreTests", ["TestSupport", "SimulatedDisk"], exclude: ["Golden"]),
        tests("Cluster/ClusterCoreTests"),
        tests("Cluster/CompletionsTests"),
        tests("Cluster/ControlCoreTests", ["TestSupport", "SimulatedDisk"]),
        tests("Cluster/HostCoreTests", ["SimulatedDisk"]),
        tests("Cluster/ParticipationTests", ["TestSupport"]),
        tests("Cluster/GroupCoreTests"),
        tests("Cluster/TransactionCoreTests", ["TestSupport"]),
        tests("Cluster/CoordinationTests"),
        tests("Cluster/ShareCoreTests", ["TestSupport", "SimulatedDisk", "Disk"]),
        tests("Cluster/MirrorCoreTests", ["TestSupport"]),
        tests("Server/TelemetryTests"),
        tests("Server/ConventionsTests"),
        tests("Server/MetersTests"),
        tests("Server/AdminTests"),
        tests("Server/TracesTests"),
        tests("Server/PartitionRuntimeTests", ["TestSupport", "SimulatedDisk", "PosixDisk"]),
        tests(
            "Server/CoordinatorsTests",
            ["TestSupport", "Traces", "Meters", "SimulatedDisk", "Disk"]),
        tests(
            "Server/BrokerRuntimeTests",
            [
                "TestSupport", "BrokerSupport", "RaftCore", "SimulatedDisk", "PosixDisk",
                "Compression",
            ]),
        tests(
            "Server/AgentTests",
            [
                "TestSupport", "SecuritySupport", "CordwoodClient", "LogAPI", "CommitLog",
                "SimulatedDisk", swiftProtobuf,
            ]),
        tests("Protocols/TokensTests"),
        tests("Protocols/SaslTests", ["SecuritySupport"]),
        tests("Protocols/KafkaProtocolTests", exclude: ["Golden"]),
        tests(
            "Protocols/KafkaServiceTests",
            [
                "TestSupport", "SecuritySupport", "BrokerSupport", "PartitionRuntime",
                "SimulatedDisk", "Disk", "Threading", "Compression", crypto, nioEmbedded,
            ]),
        tests("Protocols/GoAwayTests", [nioEmbedded, hpack]),
        tests("Protocols/LogAPITests"),
        tests(
            "Protocols/LogServiceTests",
            [
                "BrokerSupport", "Coordinators", "Participation", "SimulatedDisk", "Disk",
                "Compression", nioEmbedded,
            ]),
        tests("Client/CordwoodClientTests", ["CordwoodTesting", nioEmbedded]),
        tests("Client/CordwoodTestingTests"),
        tests("Client/CertificatesTests"),
        tests("Client/CommandsTests", [swiftProtobuf]),
        tests(
            "Client/ServerCommandsTests",
            ["CordwoodTesting", "SwimCore", "LogAPI", "TestSupport", swiftProtobuf]),
        tests("Simulation/SimulationCoreTests"),
        tests("Simulation/SimulationTests", ["TestSupport", "Bytes"]),
        tests("Simulation/ServerSimulationTests"),
        tests("Simulation/GossipSimulationTests", ["TestSupport"]),
    ]
)

for tests in package.targets where tests.isTest {
    guard let module = package.targets.first(where: { $0.name + "Tests" == tests.name }) else {
        continue
    }
    tests.dependencies += [Target.Dependency(stringLiteral: module.name)] + module.dependencies
}

// `scripts/build` optimizes the simulator and the modules below it, and keeps their assertions.
if Context.environment["OPTIMIZE_CORDWOOD_CORES"] != nil {
    var waiting = ["simulate"]
    var remaining = package.targets.filter { $0.type != .system }
    while let next = waiting.popLast() {
        guard let index = remaining.firstIndex(where: { $0.name == next }) else { continue }
        let target = remaining.remove(at: index)
        for case .byNameItem(let module, _) in target.dependencies { waiting.append(module) }
        if target.swiftSettings == nil { target.cSettings = [.unsafeFlags(["-O2"])] }
        target.swiftSettings? += [
            .unsafeFlags(["-O", "-enable-default-cmo", "-assert-config", "Debug"])
        ]
    }
}
