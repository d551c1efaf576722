// SPDX-License-Identifier: Apache-2.0

/// Chooses the bootstrap address for a client's first call.
///
/// The kernel accepts connections for a frozen process, so only a response shows that a server runs.
/// The addresses are tried in order, but a silent address delays the next one by at most a head
/// start, as in Happy Eyeballs (RFC 8305, section 5).
enum BootstrapRace {
    private static let headStart = Duration.seconds(1)

    private enum Event {
        case responded(ServerConnection)
        /// A server has failed, or its head start is over.
        case nextIsDue
    }

    /// Returns the first server that responds; `nil` if none does within the connect timeout.
    static func winner(of servers: [ServerConnection]) async -> ServerConnection? {
        await withTaskGroup(of: Event.self) { group in
            defer { group.cancelAll() }
            var waiting = servers[...]
            group.addTask { .nextIsDue }
            while let event = await group.next(), !Task.isCancelled {
                if case .responded(let server) = event { return server }
                guard let server = waiting.popFirst() else { continue }
                group.addTask {
                    let result = await server.ping(within: server.connectTimeout)
                    return result == .responded ? .responded(server) : .nextIsDue
                }
                guard !waiting.isEmpty else { continue }
                group.addTask {
                    // Throws only on cancellation, which the loop checks.
                    try? await Task.sleep(for: headStart)
                    return .nextIsDue
                }
            }
            return nil
        }
    }
}
