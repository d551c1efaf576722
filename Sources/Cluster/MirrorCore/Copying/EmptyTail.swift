// SPDX-License-Identifier: Apache-2.0

internal import Completions
internal import Faults
internal import KafkaProtocol
internal import Records
internal import Replication

/// The last offsets of a source's partition, for which its leader sends no batch.
///
/// Compaction can remove the last batches of a partition, and the mirror must then skip their
/// offsets to reach the source's end. But a response is also empty if the source is slow to read
/// the records, above all from object storage. So the offsets are skipped only if all of this holds:
/// - a prompt response that had room for a batch was empty;
/// - ``waitTime`` later, the source has these offsets on its own disk, and sends no batch for the
///   last of them either;
/// - the next response is empty again.
struct EmptyTail {
    enum Phase { case observed, checking, confirmed }

    /// The milliseconds between the first empty response and the check.
    static let waitTime: Int64 = 2000

    let offsets: Range<Offset>
    /// The time of the first empty response.
    let since: NodeTime
    var phase = Phase.observed

    /// Checks the tails that are due, among partitions that were just fetched from one broker.
    static func check(
        among copiers: [PartitionCopier], from address: SourceAddress, of source: SourceClient,
        in context: MirrorContext
    ) {
        let due = copiers.compactMap { $0.beginTailCheck(at: context.now) }
        guard !due.isEmpty else { return }
        source.findLocalStarts(of: due.map(\.probe.partition)) { starts in
            var local: [Check] = []
            for (check, start) in zip(due, starts) {
                if let start = start.value, start <= check.offsets.lowerBound {
                    local.append(check)
                } else {
                    check.end(isEmpty: false)
                }
            }
            if !local.isEmpty { probe(local, from: address, of: source, in: context) }
        }
    }

    /// Fetches the last offset of each tail.
    private static func probe(
        _ checks: [Check], from address: SourceAddress, of source: SourceClient,
        in context: MirrorContext
    ) {
        let fetch = SourceFetch(items: checks.map(\.probe), sendTime: context.now)
        let request = fetch.request(to: address, size: 1, wait: MirrorFetcher.fetchWaitMax)
        source.sendKeepingRawResponse(request) {
            (result: Result<(FetchResponse, SourceResponse), Fault>) in
            let answers = result.value.map {
                fetch.answers(in: $0, version: $1.version, at: context.now)
            }
            for (index, check) in checks.enumerated() {
                check.end(isEmpty: answers?[index]?.provesEmptiness == true)
            }
        }
    }

    /// The check of one partition's tail.
    struct Check {
        let offsets: Range<Offset>
        /// The fetch of the tail's last offset.
        let probe: SourceFetch.Item

        fileprivate func end(isEmpty: Bool) {
            guard probe.attempt.isCurrent else { return }
            probe.attempt.copier.endTailCheck(of: offsets, isEmpty: isEmpty)
        }
    }
}
