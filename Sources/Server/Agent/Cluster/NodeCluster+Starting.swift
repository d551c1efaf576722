// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Faults
internal import Logging
internal import Telemetry

extension NodeCluster {
    /// Starts the servers of a cluster in this process, except those that know of their removal.
    ///
    /// - Parameter settings: The settings of each server. The first one founds the cluster, and the
    ///   others get its address as a seed.
    static func start(
        _ settings: [Settings], fileSystem: any FileSystem, logger: Logger, output: LogOutput? = nil
    ) async throws(Fault) -> [Node] {
        guard let founder = try await start(settings[0], fileSystem, logger, output) else {
            guard settings.count > 1 else {
                throw Fault(
                    .dataDirectoryUnusable, "all of these servers were removed from the cluster",
                    hint: "Start with an empty data directory.")
            }
            return try await start(
                Array(settings.dropFirst()), fileSystem: fileSystem, logger: logger, output: output)
        }
        let results = await withTaskGroup(of: (Int, Result<Node?, Fault>).self) { group in
            for index in settings.indices.dropFirst() {
                var settings = settings[index]
                if let seed = founder.gossipAddress { settings.gossip.seeds.append(seed) }
                group.addTask { [settings] in
                    do throws(Fault) {
                        return (
                            index, .success(try await start(settings, fileSystem, logger, output))
                        )
                    } catch {
                        return (index, .failure(error))
                    }
                }
            }
            var results: [(Int, Result<Node?, Fault>)] = []
            for await result in group {
                results.append(result)
                // The others would wait for a cluster that does not come to be.
                if case .failure = result.1 { group.cancelAll() }
            }
            return results
        }
        var nodes = [founder]
        var failure: Fault?
        for (_, result) in results.sorted(by: { $0.0 < $1.0 }) {
            switch result {
            case .success(let node): if let node { nodes.append(node) }
            // The first error is the cause; others come from the cancellation.
            case .failure(let fault) where failure == nil || failure?.code == .cancelled:
                failure = fault
            case .failure: break
            }
        }
        guard let failure else { return nodes }
        for node in nodes {
            node.stop()
            // It closes everything; the start's error is the one to report.
            try? await node.run()
        }
        throw failure
    }

    /// Starts one server; `nil` if the cluster has removed it.
    private static func start(
        _ settings: Settings, _ fileSystem: any FileSystem, _ logger: Logger, _ output: LogOutput?
    ) async throws(Fault) -> Node? {
        var logger = logger
        logger[metadataKey: "name"] = "\(settings.nodeID)"
        do throws(Fault) {
            return try await Node.start(
                settings: settings, fileSystem: fileSystem, logger: logger, output: output)
        } catch  where PeerGate.isDismissal(error) {
            logger.warning("the server cannot start", metadata: ["reason": "\(error.message)"])
            return nil
        }
    }
}
