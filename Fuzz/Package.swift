// swift-tools-version: 6.2
// SPDX-License-Identifier: Apache-2.0

// Fuzz targets, one per family of decoders. They compile the sources of the main package with coverage
// instrumentation for libFuzzer, so they are a package of their own. `scripts/fuzz` builds and runs it.

import PackageDescription

let shared: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    // libFuzzer provides `main`. Assertions stay enabled, because fuzzing looks for failed ones.
    .unsafeFlags(["-parse-as-library", "-assert-config", "Debug"]),
]

/// A module in the main package's `Sources/PATH`, named like its folder.
func module(_ path: String, _ dependencies: [Target.Dependency], exclude: [String] = []) -> Target {
    .target(
        name: String(path.split(separator: "/").last ?? ""), dependencies: dependencies,
        path: "Sources/\(path)", exclude: exclude, swiftSettings: shared)
}

/// A fuzz target.
func fuzzer(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies, path: "Targets/\(name)", swiftSettings: shared)
}

let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")

let package = Package(
    name: "fuzz",
    dependencies: [
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0")
    ],
    targets: [
        .target(name: "CChecksum", path: "Sources/Base/CChecksum"),
        .systemLibrary(name: "CZlib", path: "Sources/Base/CZlib"),
        .target(
            name: "CCodecs", path: "Sources/Base/CCodecs", linkerSettings: [.linkedLibrary("dl")]),
        module("Base/Bytes", ["CChecksum"]),
        module("Base/Faults", []),
        module("Base/Sharing", []),
        module("Storage/Disk", []),
        module("Base/Positions", []),
        module("Base/Records", ["Bytes", "Positions"]),
        module("Base/Compression", ["CCodecs", "CZlib"]),
        module("Storage/CommitLog", ["Records", "Compression", "Disk", "Sharing", "Bytes"]),
        module("Storage/Buckets", []),
        module("Storage/SimulatedDisk", ["Buckets", "Disk", "Bytes"]),
        module("Consensus/RaftCore", ["Bytes", "Positions", deque]),
        module(
            "Consensus/Replication",
            ["Bytes", "CommitLog", "Disk", "Positions", "RaftCore", "Records", "Sharing", deque]),
        module("Cluster/AccessCore", ["Faults", "Bytes"]),
        module("Cluster/ClusterCore", ["AccessCore", "Faults", "Bytes"]),
        module(
            "Cluster/ArchiveCore",
            ["Buckets", "ClusterCore", "CommitLog", "Disk", "Records", "Sharing", "Bytes"]),
        module("Cluster/Participation", ["Records", "Bytes"]),
        module("Cluster/GroupCore", ["Participation", "Records", "Bytes"]),
        module("Protocols/KafkaProtocol", ["Bytes"], exclude: ["Definitions"]),
        module("Gossip/SerfWire", ["Bytes", "CZlib"]),
        module("Base/Expressions", ["Bytes"]),
        module("Schemas/Schemas", ["Expressions", "Records", "Bytes"]),
        module("Protocols/Tokens", ["AccessCore", "Bytes"]),
        fuzzer("BearerTokens", ["Tokens", "AccessCore", "Bytes"]),
        fuzzer("SchemaTexts", ["Schemas", "Records", "Bytes"]),
        fuzzer("KafkaMessages", ["KafkaProtocol"]),
        fuzzer("RecordBatches", ["CommitLog", "Records", "Bytes"]),
        fuzzer("Codecs", ["Compression"]),
        fuzzer(
            "StoredForms",
            [
                "ArchiveCore", "CommitLog", "ClusterCore", "GroupCore", "SimulatedDisk", "Records",
                "Bytes",
            ]),
        fuzzer("StoredNumbers", ["CommitLog", "SimulatedDisk", "Disk", "Records", "Bytes"]),
        fuzzer("SerfMessages", ["SerfWire"]),
        fuzzer("PeerFrames", ["Replication", "CommitLog", "Faults", "Bytes"]),
    ]
)
