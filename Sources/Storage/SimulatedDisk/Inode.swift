// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A file or directory of the simulated disk.
///
/// `@unchecked Sendable`: accessed only through the disk's state, under its mutex.
final class Inode: @unchecked Sendable {
    /// A change of a file that no sync has covered.
    enum Change: Sendable {
        case write(position: Int, bytes: [UInt8])
        case truncate(size: Int)

        var isTruncation: Bool {
            if case .truncate = self { true } else { false }
        }
    }

    let id: Int
    let isDirectory: Bool
    /// The content for readers.
    var content: [UInt8] = []
    /// The content that survives a power failure.
    var durable: [UInt8] = []
    /// Changes that may or may not survive a power failure.
    var unsynced: [Change] = []
    /// The sectors that syncs cannot make durable, until the file is truncated before them or the
    /// machine restarts.
    private var poisoned: Set<Int> = []
    /// The entries of a directory: for readers, and durable.
    var names: [String: Int] = [:]
    var durableNames: [String: Int] = [:]
    var links = 0
    var opens = 0

    init(id: Int, isDirectory: Bool) {
        self.id = id
        self.isDirectory = isDirectory
    }

    static func apply(_ change: Change, to bytes: inout [UInt8]) {
        switch change {
        case .write(let position, let piece): write(piece[...], at: position, to: &bytes)
        case .truncate(let size): resize(&bytes, to: size)
        }
    }

    static func write(_ piece: ArraySlice<UInt8>, at position: Int, to bytes: inout [UInt8]) {
        guard !piece.isEmpty else { return }
        if position == bytes.count {
            bytes.append(contentsOf: piece)
            return
        }
        if bytes.count < position + piece.count { resize(&bytes, to: position + piece.count) }
        bytes.withUnsafeMutableBytes { target in
            piece.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: target[position...]).copyMemory(from: $0)
            }
        }
    }

    static func resize(_ bytes: inout [UInt8], to size: Int) {
        if size < bytes.count {
            bytes.removeSubrange(size...)
        } else {
            bytes.append(contentsOf: repeatElement(0, count: size - bytes.count))
        }
    }

    /// Sets the content and makes it durable.
    func settle(_ bytes: [UInt8]) {
        content = bytes
        durable = bytes
        unsynced = []
        poisoned = []
    }
}

// MARK: - Syncs

extension Inode {
    /// Applies a change to the content.
    func change(_ change: Change) {
        Self.apply(change, to: &content)
        if case .truncate(let size) = change, !poisoned.isEmpty {
            poisoned = poisoned.filter { $0 * Self.sector < size }
        }
    }

    /// Makes all changes durable except those in poisoned sectors.
    func makeDurable() {
        for change in unsynced { Self.apply(change, to: &durable) }
        unsynced = []
        losePoisoned(of: &durable)
    }

    /// Discards the unsynced changes, as a failed sync does.
    func dropUnsynced(poisoning: Bool) {
        if poisoning {
            let firstNew = (durable.count + Self.sector - 1) / Self.sector
            for case .write(let position, let bytes) in unsynced where !bytes.isEmpty {
                let last = (position + bytes.count - 1) / Self.sector
                let first = max(firstNew, position / Self.sector)
                if first <= last { poisoned.formUnion(first...last) }
            }
            poisoned = poisoned.filter { $0 * Self.sector < content.count }
        }
        unsynced = []
    }

    private func losePoisoned(of bytes: inout [UInt8]) {
        for number in poisoned.sorted() where number * Self.sector < bytes.count {
            let end = min(bytes.count, (number + 1) * Self.sector)
            for index in (number * Self.sector)..<end { bytes[index] = 0 }
        }
    }
}

// MARK: - Power failure

extension Inode {
    private static let sector = 512

    /// The content after a power failure: a random state between synced and written, sector by
    /// sector.
    ///
    /// Writes reach the device in any order. Truncations free blocks, and journaling file systems
    /// on Linux keep these in order: if a truncation is lost, so are all writes after it.
    func survivors(_ generator: inout SplitMix64) -> [UInt8] {
        var bytes = left(&generator)
        losePoisoned(of: &bytes)
        return bytes
    }

    private func left(_ generator: inout SplitMix64) -> [UInt8] {
        let manner = Int.random(in: 0..<6, using: &generator)
        if manner == 1 { return applied(unsynced[...]) }
        let cuts = unsynced.indices.filter { unsynced[$0].isTruncation }
        let kept = Int.random(in: 0...cuts.count, using: &generator)
        let changes = kept < cuts.count ? unsynced[..<cuts[kept]] : unsynced[...]
        guard manner != 0, !changes.isEmpty else { return durable }
        switch manner {
        case 2: return prefix(of: changes, &generator)
        case 3: return subset(of: changes, &generator)
        default: return sectors(of: changes, &generator)
        }
    }

    private func applied(_ changes: ArraySlice<Change>) -> [UInt8] {
        var bytes = durable
        for change in changes { Self.apply(change, to: &bytes) }
        return bytes
    }

    /// Applies the first changes, the last of them partially.
    private func prefix(
        of changes: ArraySlice<Change>, _ generator: inout SplitMix64
    ) -> [UInt8] {
        let count = Int.random(in: 0..<changes.count, using: &generator)
        var bytes = applied(changes.prefix(count))
        if case .write(let position, let piece) = changes[changes.startIndex + count] {
            let end = Int.random(in: position...(position + piece.count), using: &generator)
            let border = max(position, end / Self.sector * Self.sector)
            Self.write(piece[..<(border - position)], at: position, to: &bytes)
        }
        return bytes
    }

    /// Applies a random subset of the writes, each completely.
    private func subset(
        of changes: ArraySlice<Change>, _ generator: inout SplitMix64
    ) -> [UInt8] {
        let chance = Int.random(in: 1...9, using: &generator)
        var bytes = durable
        for change in changes {
            if change.isTruncation || Int.random(in: 0..<10, using: &generator) < chance {
                Self.apply(change, to: &bytes)
            }
        }
        return bytes
    }

    /// Chooses the state of each sector, and the length of the file, independently.
    private func sectors(
        of changes: ArraySlice<Change>, _ generator: inout SplitMix64
    ) -> [UInt8] {
        var lengths = [durable.count]
        var longest = durable.count
        for change in changes {
            switch change {
            case .write(let position, let piece):
                lengths.append(max(lengths[lengths.count - 1], position + piece.count))
            case .truncate(let size): lengths = [size]
            }
            longest = max(longest, lengths[lengths.count - 1])
        }
        var bytes = durable
        Self.resize(&bytes, to: longest)
        // The number of changes applied to each sector, chosen at its first write.
        var reached = [Int](repeating: -1, count: longest / Self.sector + 1)
        let chance = Int.random(in: 1...9, using: &generator)
        for (step, change) in changes.enumerated() {
            switch change {
            case .truncate(let size):
                for index in min(size, longest)..<longest { bytes[index] = 0 }
            case .write(let position, let piece):
                var start = position
                while start < position + piece.count {
                    let number = start / Self.sector
                    let end = min(position + piece.count, (number + 1) * Self.sector)
                    if reached[number] < 0 {
                        reached[number] = reach(changes.count, chance, &generator)
                    }
                    if reached[number] > step {
                        let part = piece[(start - position)..<(end - position)]
                        Self.write(part, at: start, to: &bytes)
                    }
                    start = end
                }
            }
        }
        Self.resize(&bytes, to: length(lengths, &generator))
        return bytes
    }

    private func reach(_ count: Int, _ chance: Int, _ generator: inout SplitMix64) -> Int {
        if Int.random(in: 0..<10, using: &generator) < chance { return count }
        return Bool.random(using: &generator)
            ? 0 : Int.random(in: 0...count, using: &generator)
    }

    /// A length that the file had, or one in between, so that it may end with zeros or truncated
    /// data.
    private func length(_ lengths: [Int], _ generator: inout SplitMix64) -> Int {
        let shortest = lengths.reduce(lengths[0], min)
        let longest = lengths.reduce(0, max)
        switch Int.random(in: 0..<4, using: &generator) {
        case 0: return lengths[lengths.count - 1]
        case 1: return lengths[Int.random(in: 0..<lengths.count, using: &generator)]
        case 2: return longest
        default:
            let between = Int.random(in: shortest...longest, using: &generator)
            return max(shortest, between / Self.sector * Self.sector)
        }
    }
}
