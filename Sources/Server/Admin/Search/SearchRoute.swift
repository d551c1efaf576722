// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import HTTPTypes
internal import Hummingbird
internal import Synchronization

/// The path that searches a topic, with the limit of concurrent searches of a server.
///
/// Any thread may call.
final class SearchRoute: Sendable {
    /// A search keeps a core busy, and producers and consumers come first.
    private static let searchesMax = 2

    private let parts: AdminParts
    private let searchCount = Atomic(0)

    init(_ parts: AdminParts) { self.parts = parts }

    func answer(_ request: Request, _ context: AdminContext) async throws -> Response {
        let search = try SearchRequest(
            topic: context.parameter("topic"), Query(request, allowed: SearchRequest.parameters))
        let running = searchCount.add(1, ordering: .relaxed).oldValue
        defer { searchCount.subtract(1, ordering: .relaxed) }
        guard running < Self.searchesMax else {
            throw HTTPFault(
                .tooManyRequests,
                Fault(
                    .overloaded, "the server is running \(Self.searchesMax) searches already",
                    hint: "Repeat the request in a few seconds."))
        }
        return .json(try await TopicSearch(search, for: context.caller, parts).run())
    }
}
