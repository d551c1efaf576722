// SPDX-License-Identifier: Apache-2.0

internal import Records

// Checks of the appends at the end of a history.
extension HistoryChecker {
    /// Checks that each acknowledged append is complete in the final log at its offset, and that
    /// each other append is complete or absent.
    mutating func checkFinalLog() {
        guard let finalLog else { return }
        for (number, operation) in history.operations.enumerated() {
            guard case .append(let values, _, let outcome) = operation.kind else { continue }
            let base = bases[number]
            if case .acknowledged = outcome {
                for (index, value) in values.enumerated() {
                    let offset = Offset(base &+ Int64(index))
                    guard offset >= finalLog.start || offset < .zero,
                        finalLog.value(at: offset) != value
                    else { continue }
                    report(.lostWrite, [Int32(number)], offset: offset.rawValue, value: value)
                    break
                }
            } else if finalCounts[number] > 0 {
                let gone = max(0, min(finalLog.start.rawValue &- base, Int64(values.count)))
                if Int64(finalCounts[number]) < Int64(values.count) - gone {
                    report(.tornAppend, [Int32(number)], offset: base)
                }
            }
        }
    }

    /// Checks that polls have returned each acknowledged record that retention has left.
    mutating func checkAllWereRead() {
        let start = finalLog?.start.rawValue ?? 0
        for (number, operation) in history.operations.enumerated() {
            guard case .append(let values, _, .acknowledged) = operation.kind else { continue }
            for (index, value) in values.enumerated() {
                let offset = bases[number] &+ Int64(index)
                let cell = table[table.number(of: offset)]
                let wasPolled =
                    cell.acknowledgedValue == value
                    ? cell.wasPolled : polledOthers.contains(SeenRecord(Offset(offset), value))
                guard offset >= start, !wasPolled else { continue }
                report(.unseen, [Int32(number)], offset: offset, value: value)
                break
            }
        }
    }

    /// Checks that the terms of acknowledged records never decrease with rising offsets.
    mutating func checkTerms() {
        var entries: [(base: Int64, term: Term, append: Int32)] = []
        for (number, operation) in history.operations.enumerated() {
            if case .append(_, _, .acknowledged(let base, let term)) = operation.kind, term > .zero
            {
                entries.append((base.rawValue, term, Int32(number)))
            }
        }
        entries.sort { ($0.base, $0.append) < ($1.base, $1.append) }
        var highest: (term: Term, append: Int32) = (.zero, OffsetCell.nobody)
        var pending = highest
        var base = Int64.min
        for entry in entries {
            // Compare an append only with records before its base offset.
            if entry.base > base {
                base = entry.base
                highest = pending
            }
            if entry.term < highest.term {
                report(.termFell, [highest.append, entry.append], offset: entry.base)
            }
            if entry.term > pending.term { pending = (entry.term, entry.append) }
        }
    }

    /// Checks that each producer's appends are in sequence order, without duplicates or gaps.
    mutating func checkSequences() {
        var entries: [SequencedAppend] = []
        for (number, operation) in history.operations.enumerated() {
            guard case .append(let values, let sequence?, let outcome) = operation.kind
            else { continue }
            entries.append(
                SequencedAppend(
                    sequence: sequence, end: sequence.first &+ Int64(values.count),
                    append: Int32(number), isFailed: outcome == .failed))
        }
        entries.sort { $0.order < $1.order }
        var first = 0
        while first < entries.count {
            let producer = entries[first].sequence.producer
            let count = entries[first...].prefix { $0.sequence.producer == producer }.count
            checkOrder(entries[first..<(first + count)])
            first += count
        }
        if finalLog != nil { checkGaps(entries) }
    }

    struct SequencedAppend {
        var sequence: ProducerSequence
        var end: Int64
        var append: Int32
        var isFailed: Bool

        var order: (Int64, Int32, Int64, Int32) {
            (sequence.producer, sequence.epoch, sequence.first, append)
        }

        func hasEpoch(of other: SequencedAppend) -> Bool {
            sequence.producer == other.sequence.producer && sequence.epoch == other.sequence.epoch
        }
    }

    /// Checks one producer: offsets rise with epoch and sequence number, and no number occurs
    /// twice.
    private mutating func checkOrder(_ entries: ArraySlice<SequencedAppend>) {
        var furthest: (base: Int64, append: Int32) = (.min, OffsetCell.nobody)
        var longest: SequencedAppend?
        for entry in entries {
            let base = bases[Int(entry.append)]
            guard base != Self.nowhere else { continue }
            if base <= furthest.base {
                report(.sequenceBroken, [furthest.append, entry.append], offset: base)
            } else if let longest, longest.hasEpoch(of: entry), longest.end > entry.sequence.first {
                report(.sequenceBroken, [longest.append, entry.append], offset: base)
            }
            if base > furthest.base { furthest = (base, entry.append) }
            if !(longest.map { $0.hasEpoch(of: entry) && $0.end >= entry.end } ?? false) {
                longest = entry
            }
        }
    }

    /// Checks that no append is missing between two appends of the same producer and epoch.
    ///
    /// A failed append leaves its sequence number to another. Before a producer's first append in
    /// the final log, the log may not have known the producer.
    private mutating func checkGaps(_ entries: [SequencedAppend]) {
        var last: SequencedAppend?
        var missing: [SequencedAppend] = []
        for entry in entries {
            if let known = last, !known.hasEpoch(of: entry) {
                last = nil
                missing = []
            }
            if finalCounts[Int(entry.append)] > 0 {
                for absent in missing where absent.end <= entry.sequence.first {
                    report(.sequenceGap, [entry.append, absent.append])
                }
                missing = []
                last = entry
            } else if let last, !entry.isFailed, entry.sequence.first >= last.end {
                missing.append(entry)
            }
        }
    }
}
