// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Records

// The places in a source's partitions, other than their first offsets, at which something starts.
extension SourceClient {
    /// The timestamp with which ListOffsets asks for the first offset on the leader's disk (KIP-405).
    private static let earliestLocalTimestamp: Int64 = -4

    /// Finds each partition's first record at or after a time, or its end if it has none.
    func findOffsets(
        at time: Int64, of partitions: [SourcePartition],
        then resume: @escaping ([Result<Offset, Fault>]) -> Void
    ) {
        // Read the ends first. Otherwise they could include a record that the search has not seen.
        listOffsets(at: .latest, of: partitions) { [self] ends in
            listOffsets(timestamp: time, of: partitions) { found in
                resume(
                    zip(ends, found).map { end, found in
                        end.flatMap { end in found.map { $0.offset ?? end } }
                    })
            }
        }
    }

    /// Finds the offsets below which the source has its records only in object storage.
    ///
    /// A source that cannot be asked for them has no such tier, and so its results are 0.
    func findLocalStarts(
        of partitions: [SourcePartition], then resume: @escaping ([Result<Offset, Fault>]) -> Void
    ) {
        listOffsets(timestamp: Self.earliestLocalTimestamp, versions: 8...8, of: partitions) {
            results in
            resume(
                results.map { result -> Result<Offset, Fault> in
                    if case .failure(let fault) = result, fault.code == .unsupportedFormat {
                        return .success(.zero)
                    }
                    return result.map { $0.offset ?? .zero }
                })
        }
    }
}
