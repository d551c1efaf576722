// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Logging
internal import Membership
internal import SerfCore

/// A passive member: it joins a cluster, reports events, and leaves.
struct GossipObserver {
    private let node: SerfNode

    init(_ settings: SerfNodeSettings, logger: Logger) {
        node = SerfNode(settings, logger: logger)
    }

    /// Observes until the task is cancelled, then leaves the cluster.
    ///
    /// - Parameters:
    ///   - addresses: The members to join; one response is enough.
    ///   - onJoined: Called with the observer's name after the join.
    ///   - onEvent: Called once per event, in order.
    /// - Throws: ``Faults/ErrorCode/joinFailed`` if no member responds, errors of `onEvent`, and a
    ///   ``Faults/Fault`` if the observer stops by itself.
    func run(
        joining addresses: [String], onJoined: (String) -> Void,
        onEvent: (SerfNodeEvent) async throws -> Void
    ) async throws {
        let events = node.events()
        do throws(MembershipError) {
            try await node.start()
        } catch {
            throw Fault(.invalidValue, error.message, hint: "Choose another address with --bind.")
        }
        do {
            do throws(MembershipError) {
                try await node.join(addresses)
            } catch {
                throw Fault(
                    .joinFailed, error.message,
                    hint: "Check the address. If gossip is encrypted, specify --cluster-key-file.")
            }
            onJoined(node.settings.name)
            for await event in events { try await onEvent(event) }
        } catch {
            await leave()
            throw error
        }
        let wasCancelled = Task.isCancelled
        await leave()
        if !wasCancelled { try await throwReason() }
    }

    /// Throws the reason why the node has stopped by itself.
    private func throwReason() async throws(Fault) {
        do {
            try await node.run()
        } catch {
            let reason = (error as? MembershipError)?.message ?? "\(error)"
            throw Fault(
                .gossipNotRunning, "the observer stopped: \(reason)", hint: "Start it again.")
        }
    }

    private func leave() async {
        let node = node
        // Unstructured: the current task is cancelled, but the node must still announce that it
        // leaves.
        await Task {
            // If the announcement fails, the other members only see the observer as failed.
            try? await node.leave()
            await node.close()
        }.value
    }
}
