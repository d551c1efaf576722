// SPDX-License-Identifier: Apache-2.0

internal import Records

// Determines the value at each offset from all acknowledgements and reads, and from that the offset
// of each append.
extension HistoryChecker {
    /// Records the offsets of acknowledged appends.
    mutating func placeAcknowledged() {
        for (number, operation) in history.operations.enumerated() {
            guard case .append(let values, _, .acknowledged(let base, _)) = operation.kind
            else { continue }
            let append = Int32(number)
            bases[number] = base.rawValue
            basesBy[number] = append
            for (index, value) in values.enumerated() {
                let offset = base.rawValue &+ Int64(index)
                let cell = table.number(of: offset)
                if table[cell].acknowledgedBy == OffsetCell.nobody {
                    table[cell].acknowledgedBy = append
                    table[cell].acknowledgedValue = value
                } else if !table[cell].isReported {
                    table[cell].isReported = true
                    report(.offsetReused, [table[cell].acknowledgedBy, append], offset: offset)
                }
            }
        }
        // From here on `isReported` marks a different value that was read.
        forgetReports()
    }

    private mutating func forgetReports() {
        for (number, operation) in history.operations.enumerated() {
            guard case .append(let values, _, .acknowledged) = operation.kind else { continue }
            for index in 0..<Int64(values.count) {
                table[table.number(of: bases[number] &+ index)].isReported = false
            }
        }
    }

    /// Processes the final log like a read at the end of the history.
    mutating func placeFinalLog() {
        guard let finalLog else { return }
        for (index, value) in finalLog.values.enumerated() {
            read(finalLog.start.rawValue + Int64(index), value, OffsetCell.finalLog, endedAt: .max)
            if let found = values.find(value) { finalCounts[Int(found.append)] += 1 }
        }
    }

    /// Processes the records returned by polls.
    mutating func placePolls() {
        for (number, operation) in history.operations.enumerated() {
            guard case .poll(_, _, _, let range) = operation.kind, operation.isComplete
            else { continue }
            for record in history.records[range] {
                let offset = record.offset.rawValue
                read(offset, record.value, Int32(number), endedAt: operation.end)
                let cell = table.number(of: offset)
                if table[cell].acknowledgedValue == record.value {
                    table[cell].wasPolled = true
                } else if table[cell].acknowledgedBy >= 0 {
                    polledOthers.insert(record)
                }
            }
        }
    }

    /// Processes one record that was read.
    private mutating func read(
        _ offset: Int64, _ value: UInt64, _ reader: Int32, endedAt event: Int
    ) {
        let number = table.number(of: offset)
        let cell = table[number]
        if cell.readBy != OffsetCell.nobody, cell.readValue == value {
            if cell.readAppend >= 0 { checkBegun(cell.readAppend, value, reader, event) }
            return
        }
        let found = values.find(value)
        if cell.readBy == OffsetCell.nobody {
            table[number].readBy = reader
            table[number].readValue = value
            table[number].readAppend = found?.append ?? OffsetCell.nobody
        } else if !cell.isReported {
            table[number].isReported = true
            report(.inconsistentOffset, [cell.readBy, reader], offset: offset, value: value)
        }
        if cell.acknowledgedBy >= 0, cell.acknowledgedValue != value, !table[number].isReported {
            table[number].isReported = true
            report(
                .inconsistentOffset, [cell.acknowledgedBy, reader], offset: offset, value: value)
        }
        guard let found else {
            if phantoms.insert(value).inserted {
                report(.phantomRead, [reader], offset: offset, value: value)
            }
            return
        }
        checkBegun(found.append, value, reader, event)
        place(found.append, at: offset &- found.index, reader, offset)
    }

    /// Checks that an append whose value was read has begun and has not failed.
    private mutating func checkBegun(
        _ append: Int32, _ value: UInt64, _ reader: Int32, _ event: Int
    ) {
        let number = Int(append)
        if history.operations[number].begin > event, !reported[number].contains(.early) {
            reported[number].insert(.early)
            report(.phantomRead, [reader, append], value: value)
        }
        if case .append(_, _, .failed) = history.operations[number].kind,
            !reported[number].contains(.aborted)
        {
            reported[number].insert(.aborted)
            report(.abortedRead, [reader, append], value: value)
        }
    }

    /// Records the offset of an append, and checks that it has only one.
    private mutating func place(
        _ append: Int32, at base: Int64, _ reader: Int32, _ offset: Int64
    ) {
        let number = Int(append)
        if bases[number] == Self.nowhere {
            bases[number] = base
            basesBy[number] = reader
        } else if bases[number] != base, !reported[number].contains(.duplicate) {
            reported[number].insert(.duplicate)
            let first = basesBy[number] == append ? OffsetCell.nobody : basesBy[number]
            report(.duplicate, [first, reader, append], offset: offset)
        }
    }
}
