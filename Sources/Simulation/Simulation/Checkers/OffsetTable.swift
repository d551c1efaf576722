// SPDX-License-Identifier: Apache-2.0

/// The knowledge about one offset.
struct OffsetCell {
    /// The number for "no operation".
    static let nobody: Int32 = -2
    /// The number of the final log as a reader.
    static let finalLog: Int32 = -1

    /// The value and the number of the first append acknowledged at this offset.
    var acknowledgedValue: UInt64 = 0
    var acknowledgedBy = Self.nobody
    /// The first value read at this offset, its reader, and its append.
    var readValue: UInt64 = 0
    var readBy = Self.nobody
    var readAppend = Self.nobody
    /// Whether a poll returned the acknowledged value.
    var wasPolled = false
    var isReported = false
}

/// The cells of all offsets in a history.
///
/// The offsets of a correct log are close together and stored in an array. A broken log may return
/// any offset; outliers are stored separately, so that the offsets between them take no memory.
struct OffsetTable {
    private let origin: Int64
    private var cells: [OffsetCell]
    private var strays: [Int64: Int] = [:]
    private let denseCount: Int

    /// Creates a table.
    ///
    /// - Parameters:
    ///   - origin: The lowest expected offset.
    ///   - count: The number of offsets to store in the array.
    init(origin: Int64, count: Int) {
        self.origin = origin
        denseCount = count
        cells = Array(repeating: OffsetCell(), count: count)
    }

    /// Returns the index of an offset's cell.
    mutating func number(of offset: Int64) -> Int {
        let distance = offset &- origin
        if offset >= origin, distance >= 0, distance < Int64(denseCount) { return Int(distance) }
        if let known = strays[offset] { return known }
        strays[offset] = cells.count
        cells.append(OffsetCell())
        return cells.count - 1
    }

    subscript(number: Int) -> OffsetCell {
        get { cells[number] }
        set { cells[number] = newValue }
        _modify { yield &cells[number] }
    }
}

/// Finds the append that contains a value.
struct ValueIndex {
    private var lower: [UInt64] = []
    private var upper: [UInt64] = []
    private var append: [Int32] = []

    init(_ history: History) {
        var entries: [(values: Range<UInt64>, append: Int32)] = []
        for (number, operation) in history.operations.enumerated() {
            if case .append(let values, _, _) = operation.kind {
                entries.append((values, Int32(number)))
            }
        }
        entries.sort { $0.values.lowerBound < $1.values.lowerBound }
        for entry in entries {
            if let last = upper.last {
                precondition(
                    last <= entry.values.lowerBound,
                    "value \(entry.values.lowerBound) is used twice")
            }
            lower.append(entry.values.lowerBound)
            upper.append(entry.values.upperBound)
            append.append(entry.append)
        }
    }

    /// Returns the number of the append that contains a value, and the value's position in it.
    func find(_ value: UInt64) -> (append: Int32, index: Int64)? {
        var first = 0
        var last = lower.count
        while first < last {
            let middle = (first + last) / 2
            if lower[middle] <= value { first = middle + 1 } else { last = middle }
        }
        guard first > 0, value < upper[first - 1] else { return nil }
        return (append[first - 1], Int64(value - lower[first - 1]))
    }
}
