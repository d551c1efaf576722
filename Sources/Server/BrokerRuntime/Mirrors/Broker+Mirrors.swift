// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
package import Faults
internal import Logging
package import MirrorCore
internal import Synchronization
internal import Threading

extension Broker {
    func startMirrors(of links: [String: any SourceLink], logger: Logger) {
        var own = settings.mirrors
        own.sources = own.sources.filter { links[$0.key] != nil }
        own.messageBytesLimit = settings.messageBytesLimit
        mirrors.start(
            MirrorService.Parts(
                settings: own, links: links, directory: coordinators, metadata: metadata,
                hasPeers: layout.hasPeers, logger: logger))
    }

    /// Whether a mirror would create the topic with a name, so that no client may do so by accident.
    package func isMirrored(_ name: String) -> Bool {
        view.read { $0.state.mirrors }.contains { $0.covers(topic: name) }
    }

    /// Runs an operator's command on the mirrors' thread; a cancelled caller does not end it.
    package func operateMirrors<Value: Sendable>(
        _ command:
            @escaping @Sendable (MirrorCommands, @escaping (Result<Value, Fault>) -> Void) -> Void
    ) async throws(Fault) -> Value {
        try await mirrors.thread.request { command($0.node.commands, $1) }
    }

    /// The state of the mirrored partitions that this server leads.
    package var mirrorFigures: MirrorFigures { mirrors.figures.withLock { $0 } }
}
