// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Logging
internal import Membership
internal import SerfWire

/// The host name in `gossip.advertise`, which an orchestrator may publish after the server starts.
enum AdvertisedName {
    private static let pause = Duration.seconds(1)
    /// The lookups between two warnings.
    private static let warningInterval = 60

    /// Returns once the name resolves; at once if gossip is off or advertises no name.
    ///
    /// - Throws: ``Faults/ErrorCode/cancelled``.
    static func waitUntilResolved(_ settings: GossipSettings, logger: Logger) async throws(Fault) {
        guard settings.bind != nil, let host = ListenAddress(settings.advertise)?.host else {
            return
        }
        for attempt in 0... {
            let lookup = try await BlockingWork.run {
                Result { () throws(MembershipError) in try NameLookup.addresses(of: host) }
            }
            guard case .failure(let error) = lookup else { return }
            if attempt.isMultiple(of: warningInterval) {
                logger.warning(
                    "waiting for gossip.advertise to resolve",
                    metadata: ["error": "\(error.message)"])
            }
            do {
                // DNS does not announce new records.
                try await Task.sleep(for: pause)
            } catch {
                throw Fault(.cancelled, "startup was cancelled")
            }
        }
    }
}
