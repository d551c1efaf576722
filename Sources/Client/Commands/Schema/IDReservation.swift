// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import LogAPI

/// Keeps every id of an import's source from new schemas, also those of versions that are not copied.
///
/// Records have these ids, and would be decoded with the wrong schema.
struct IDReservation {
    private let client: CordwoodClient
    /// No new schema gets an id up to this one.
    private var covered: Int32 = 0
    /// The highest id that could not be reserved, and the reason.
    private var refused: (id: Int32, reason: String)?

    init(at client: CordwoodClient) { self.client = client }

    /// The reason why a new schema may still get an id of the source.
    var failure: String? {
        guard let refused, refused.id > covered else { return nil }
        return "the source's ids up to \(refused.id) are not reserved: \(refused.reason)"
    }

    /// Later ids lie above an imported one.
    mutating func noteImport(of id: Int32) { covered = max(covered, id) }

    /// Throws only if the cluster is unavailable; a refusal counts until a higher id is imported.
    mutating func reserve(upTo id: Int32) async throws {
        guard id > covered else { return }
        var request = Cordwood_V1_ReserveSchemaIdsRequest()
        request.lastID = id
        do {
            _ = try await client.read(request)
            covered = id
        } catch {
            guard !error.isRetryable else { throw error }
            if id >= refused?.id ?? id { refused = (id, error.message) }
        }
    }
}
