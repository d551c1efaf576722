// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import BrokerRuntime
public import CordwoodClient
internal import Disk
internal import Foundation
public import Logging
internal import SimulatedDisk

/// A server that runs during a closure.
public struct CordwoodServer: Sendable {
    /// The server's gRPC address, as `host:port`.
    public let address: String
    /// A client that is connected to the server.
    public let client: CordwoodClient
}

/// The place where a test's server stores its data.
public enum TestStorage: Sendable, Equatable {
    /// In memory: nothing touches a disk.
    case memory
    /// In a new folder in the system's temporary directory, removed at the end.
    case temporaryFolder
}

/// A topic that is created before the test runs.
public struct TestTopic: Sendable, Equatable, ExpressibleByStringLiteral {
    /// The topic's name.
    public var name: String
    /// The number of partitions.
    public var partitions: Int
    /// Settings that differ from the defaults, such as `retention.ms`.
    public var settings: [String: String]

    /// A topic with these values.
    public init(_ name: String, partitions: Int = 1, settings: [String: String] = [:]) {
        self.name = name
        self.partitions = partitions
        self.settings = settings
    }

    /// A topic with one partition.
    public init(stringLiteral name: String) { self.init(name) }
}

/// Runs a server during a closure.
///
/// Tests may run at the same time: each server has its own port and store.
///
/// - Parameters:
///   - storage: The place where the server stores its data.
///   - topics: The topics to create before `body` runs.
///   - settings: Server settings by key, such as `limits.record`; see docs/reference/settings.md.
///   - logger: Receives the log of server and client; discards it by default.
///   - body: The test.
/// - Returns: The result of `body`.
/// - Throws: The error of `body`, or a `Fault` if the server cannot start.
@discardableResult
public func withCordwood<Result>(
    _ storage: TestStorage = .memory, topics: [TestTopic] = [], settings: [String: String] = [:],
    logger: Logger = Logger(label: "cordwood.testing", factory: { _ in SwiftLogNoOpLogHandler() }),
    _ body: (CordwoodServer) async throws -> Result
) async throws -> Result {
    let store = try TestStore(storage)
    defer { store.remove() }
    let node = try await Node.start(
        settings: try testSettings(settings, dataDirectory: store.directory),
        fileSystem: store.fileSystem, logger: logger)
    return try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask { try await node.run() }
        // However the closure ends, the server must have closed its files before they are removed.
        defer { node.stop() }
        for topic in topics {
            _ = try await node.broker.createTopic(
                topic.name, partitionCount: topic.partitions, settings: topic.settings)
        }
        let address = node.grpcAddress.description
        let result = try await CordwoodClient.withClient(
            CordwoodClient.Configuration(server: address), logger: logger
        ) { client in
            try await body(CordwoodServer(address: address, client: client))
        }
        node.stop()
        try await group.waitForAll()
        return result
    }
}

/// The settings of a test's server: any free ports, one thread, no limits of free disk space.
private func testSettings(
    _ changes: [String: String], dataDirectory: String
) throws -> Settings {
    var defaults = Settings()
    defaults.nodeID = "test"
    defaults.dataDirectory = dataDirectory
    defaults.listen.grpcAddress = ListenAddress(host: "127.0.0.1", port: 0)
    defaults.listen.kafkaAddress = ListenAddress(host: "127.0.0.1", port: 0)
    defaults.listen.adminAddress = nil
    // Test servers form no cluster; setting `gossip.bind` turns gossip on.
    defaults.gossip.bind = nil
    defaults.listen.threads = 1
    defaults.disk.shardCount = 1
    defaults.disk.lowBytes = 0
    defaults.disk.criticalBytes = 0
    defaults.disk.reserveBytes = 0
    return try SettingsLoader(flags: changes, defaults: defaults).load().settings
}

/// The files of a test's server.
private struct TestStore {
    let fileSystem: any FileSystem
    let directory: String
    private let folder: URL?

    init(_ storage: TestStorage) throws {
        switch storage {
        case .memory:
            fileSystem = SimulatedFileSystem(modelsPowerCuts: false)
            directory = "/data"
            folder = nil
        case .temporaryFolder:
            let folder = FileManager.default.temporaryDirectory
                .appending(path: "cordwood-test-\(UUID().uuidString)")
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            self.folder = folder
            fileSystem = MachineDisk.open()
            directory = folder.appending(path: "data").path
        }
    }

    func remove() {
        guard let folder else { return }
        // A folder that cannot be removed is no reason to fail the test that made it.
        try? FileManager.default.removeItem(at: folder)
    }
}
