// SPDX-License-Identifier: Apache-2.0

internal import Records

/// Finds behaviour in a history that no correct log can show.
///
/// An append returns its offset, so the checker does not have to search for an order: the offsets
/// are the order, which must agree with real time and with all reads. A history with its final log
/// that has no anomaly of appends and end reads is linearizable; `HistorySearch` in the tests,
/// which does search, agrees. The cost is n log n for sorting by producer and by term, and linear
/// otherwise.
///
/// ```
/// acknowledgements, final log, polls ──▶ OffsetTable   value at each offset, offset of each append
/// events in real time ─────────────────▶ provenEnd     lower bound for operations that begin later
/// producers ───────────────────────────▶ sequences     in order, no duplicates, no gaps
/// ```
public struct HistoryChecker {
    /// Marks an append whose offset is unknown.
    static let nowhere = Int64.min

    let history: History
    let finalLog: FinalLog?
    let values: ValueIndex
    let kindMax: Int
    var table: OffsetTable
    /// The base offset of each append, and the operation that revealed it; indexed by operation.
    var bases: [Int64]
    var basesBy: [Int32]
    /// The number of each append's records in the final log; indexed by operation.
    var finalCounts: [Int32]
    /// The anomalies already reported for each operation.
    var reported: [Reported]
    var phantoms: Set<UInt64> = []
    /// Polled records whose offset was first acknowledged with another value.
    var polledOthers: Set<SeenRecord> = []
    var anomalies: [Anomaly] = []
    private var counts: [Int]

    struct Reported: OptionSet {
        var rawValue: UInt8
        static let duplicate = Reported(rawValue: 1)
        static let aborted = Reported(rawValue: 2)
        static let early = Reported(rawValue: 4)
        static let dirty = Reported(rawValue: 8)
        static let skip = Reported(rawValue: 16)
        static let nonMonotonic = Reported(rawValue: 32)
    }

    /// Checks a history.
    ///
    /// - Parameters:
    ///   - finalLog: The committed records at the end; without them lost appends cannot be
    /// detected.
    ///   - allWereRead: Whether consumers must have read every record in the final log.
    ///   - kindMax: The maximum number of anomalies of each kind to return.
    /// - Returns: The anomalies, without duplicates; empty if the log behaved correctly.
    public static func check(
        _ history: History, finalLog: FinalLog? = nil, allWereRead: Bool = false,
        kindMax: Int = 100
    ) -> [Anomaly] {
        var checker = HistoryChecker(history, finalLog: finalLog, kindMax: kindMax)
        checker.placeAcknowledged()
        checker.placeFinalLog()
        checker.placePolls()
        checker.replay()
        checker.checkFinalLog()
        if allWereRead { checker.checkAllWereRead() }
        checker.checkTerms()
        checker.checkSequences()
        return checker.anomalies
    }

    private init(_ history: History, finalLog: FinalLog?, kindMax: Int) {
        self.history = history
        self.finalLog = finalLog
        self.kindMax = kindMax
        values = ValueIndex(history)
        let extent = Self.extent(of: history, finalLog)
        table = OffsetTable(origin: extent.origin, count: extent.count)
        let count = history.operations.count
        bases = Array(repeating: Self.nowhere, count: count)
        basesBy = Array(repeating: OffsetCell.nobody, count: count)
        finalCounts = Array(repeating: 0, count: count)
        reported = Array(repeating: [], count: count)
        counts = Array(repeating: 0, count: Anomaly.Kind.allCases.count)
    }

    /// Returns the lowest offset in a history, and the number of offsets to keep in an array.
    ///
    /// At most about twice the number of records seen, even if a broken log returns absurd offsets.
    private static func extent(
        of history: History, _ finalLog: FinalLog?
    ) -> (origin: Int64, count: Int) {
        var origin = finalLog?.start.rawValue ?? .max
        var last = finalLog?.end.rawValue ?? 0
        var seen = (finalLog?.values.count ?? 0) + history.records.count
        for operation in history.operations {
            guard case .append(let values, _, .acknowledged(let base, _)) = operation.kind,
                base >= .zero
            else { continue }
            seen += values.count
            origin = min(origin, base.rawValue)
            last = max(last, end(of: base, values))
        }
        for record in history.records where record.offset >= .zero {
            origin = min(origin, record.offset.rawValue)
            last = max(last, record.offset.rawValue)
        }
        guard last >= origin else { return (0, 0) }
        return (origin, Int(min(last - origin, Int64(2 * seen + 1024))))
    }

    /// Returns the offset after an append; saturates, because a broken log may return any base
    /// offset.
    static func end(of base: Offset, _ values: Range<UInt64>) -> Int64 {
        let (end, isTooFar) = base.rawValue.addingReportingOverflow(Int64(values.count))
        return isTooFar ? .max : end
    }

    /// Adds an anomaly, unless the maximum for its kind is reached.
    ///
    /// - Parameter operations: The numbers of the operations; negative numbers are omitted.
    mutating func report(
        _ kind: Anomaly.Kind, _ operations: [Int32], offset: Int64? = nil, value: UInt64? = nil
    ) {
        guard let index = Anomaly.Kind.allCases.firstIndex(of: kind), counts[index] < kindMax
        else { return }
        counts[index] += 1
        anomalies.append(
            Anomaly(
                kind, operations.filter { $0 >= 0 }.map { OperationID(Int($0)) },
                offset: offset.map { Offset($0) }, value: value))
    }
}
