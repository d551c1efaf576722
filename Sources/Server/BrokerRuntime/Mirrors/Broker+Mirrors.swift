// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Logging
package import MirrorCore
internal import Synchronization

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

    /// The state of the mirrored partitions that this server leads.
    package var mirrorFigures: MirrorFigures { mirrors.figures.withLock { $0 } }
}
