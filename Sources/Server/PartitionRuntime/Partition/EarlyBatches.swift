// SPDX-License-Identifier: Apache-2.0

internal import Records
internal import Replication

/// Tells a producer's oldest unacknowledged batch from those behind it, where its log cannot.
///
/// A log takes any sequence number from a producer that it does not know, so a batch could overtake
/// a refused one, which librdkafka then reports as delivered. For a known producer the log reports a
/// gap, after which librdkafka raises its epoch and can store records twice.
///
/// So after a refusal in its ``AppendPipeline``, such a batch is refused too. Once the sequence
/// numbers stop rising within a round, the producer has gone back to its oldest batch.
///
/// A leader does not see the refusals of other servers. So in a cluster the same holds until a producer
/// has a batch in the term. Those attempts count across all pipelines without a round, since a client
/// may connect anew for each one.
struct EarlyBatches {
    /// The most entries; without its entry, a producer needs one more attempt.
    static let countMax = 8192

    private struct Key: Hashable {
        var round: AppendPipeline.Round?
        var group: RaftGroupID
        var term: Term
        var producer: ProducerIdentity
    }

    /// The sequence number of the last early batch; the highest one once the producer has gone back.
    private var sequences: [Key: Int32] = [:]

    /// Whether a batch may follow one that its producer will send again; notes it if so.
    mutating func isEarly(
        _ header: BatchHeader, of group: RaftGroupID, term: Term, in round: AppendPipeline.Round?
    ) -> Bool {
        // A new producer needs no entry, unless its next batches find this one waiting for admission.
        if round == nil, header.baseSequence == 0, !header.attributes.isTransactional {
            return false
        }
        let key = Key(round: round, group: group, term: term, producer: header.producer)
        let isEarly = header.baseSequence > sequences[key] ?? 0
        if sequences[key] == nil, sequences.count == Self.countMax {
            // Half stay, so that any number of producers make progress.
            for (index, old) in Array(sequences.keys).enumerated() where index % 2 == 0 {
                sequences[old] = nil
            }
        }
        sequences[key] = isEarly ? header.baseSequence : .max
        return isEarly
    }
}
