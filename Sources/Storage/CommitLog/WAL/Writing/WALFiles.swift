// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk

/// Decides which file of a write-ahead log takes the next batch, and which are made, reused and deleted.
///
/// ```
/// fill ──▶ free ──publish──▶ listed ──▶ current ──▶ closed ──released, publish──▶ free ──old──▶ delete
/// ```
///
/// Invariants: batches go only to files that both slots of the manifest list, and a file is reused only
/// after neither does. After a failure no batch is written until all records are released and the files
/// made anew.
struct WALFiles {
    private struct Member {
        let number: Int
        let file: any File
        var nonce: UInt64 = 0
        /// The time of the first batch since the file was filled with zeros.
        var usedSince: Int64?
        /// The sequence number after its last batch, once it is closed.
        var end: UInt64?
    }

    private let settings: WALSettings
    private var nonces: SplitMix64
    /// `nil` before the first reset, and after a failure.
    private var manifestFile: (any File)?
    /// The content of both slots.
    private(set) var manifest = WALManifest()
    /// The files of the manifest, oldest first.
    private var live: [Member] = []
    private var free: [Member] = []
    /// The file that the manifest being written adds.
    private var joining: Member?
    /// The position of the next batch in the current file.
    private var position = 0
    private var retryTime = Int64.min
    /// The milliseconds before another attempt after a failure.
    private var backoff = Backoff<Int64>(first: 1000, limit: 300_000)
    private var nextCheck = Int64.min
    /// Whether to keep at most four files, since the disk is nearly full.
    var isShortOfSpace = false
    /// Whether to create no file, since it would use up the disk's reserve.
    var isDiskFull = false

    init(_ settings: WALSettings, seed: UInt64) {
        self.settings = settings
        nonces = SplitMix64(seed: seed)
    }

    /// Whether there is a manifest, and nothing has failed since.
    var isSound: Bool { manifestFile != nil }
    var hasRoom: Bool { current != nil }
    /// The size of the files on the disk.
    var byteCount: Int { (live.count + free.count) * settings.fileSize }

    /// Whether records should be released at once, since the files are few or have failed.
    var needsRelease: Bool { !isSound || isShortOfSpace && live.count >= countMax - 1 }

    private var countMax: Int { min(settings.fileCountMax, isShortOfSpace ? 4 : .max) }
    private var current: Int? { live.firstIndex { $0.end == nil } }

    // MARK: Batches

    /// The room for a batch of at least some bytes; closes a file that lacks it.
    mutating func room(atLeast size: Int, nextSequence: UInt64) -> Int? {
        if let current, position + size > settings.fileSize {
            close(through: current, nextSequence)
        }
        return hasRoom ? min(settings.batchSizeMax, settings.fileSize - position) : nil
    }

    /// Takes the place of a batch for which there is room.
    mutating func take(_ size: Int, at now: Int64) -> (file: any File, position: Int, nonce: UInt64)
    {
        guard let current else { preconditionFailure("a batch without a file") }
        defer { position += size }
        live[current].usedSince = live[current].usedSince ?? now
        return (live[current].file, position, live[current].nonce)
    }

    /// Takes more room for the last batch, if its file is still the current one and has it.
    mutating func extend(by size: Int, inFileWith nonce: UInt64) -> Bool {
        guard let current, live[current].nonce == nonce, position + size <= settings.fileSize else {
            return false
        }
        position += size
        return true
    }

    private mutating func close(through last: Int, _ nextSequence: UInt64) {
        for index in 0...last where live[index].end == nil {
            live[index].end = nextSequence
            position = 0
        }
    }

    /// Takes no more batches in these files.
    mutating func fail(at now: Int64, nextSequence: UInt64) {
        if !live.isEmpty { close(through: live.count - 1, nextSequence) }
        manifestFile = nil
        pauseUpkeep(at: now)
    }

    private mutating func pauseUpkeep(at now: Int64) {
        retryTime = now + backoff.next()
    }

    // MARK: Upkeep

    /// The next step, if one is due.
    ///
    /// - Parameters:
    ///   - isWanted: Whether batches are to be expected.
    ///   - needed: The first batch that is not released.
    mutating func nextStep(
        at now: Int64, isWanted: Bool, needed: UInt64, nextSequence: UInt64
    ) -> WALUpkeep.Step? {
        guard let manifestFile else {
            let isDue = now >= retryTime && needed == nextSequence && (isWanted || byteCount > 0)
            return isDue ? .reset(firstSequence: nextSequence) : nil
        }
        let age = settings.ageMilliseconds
        if let last = live.lastIndex(where: { now - ($0.usedSince ?? now) >= age }) {
            close(through: last, nextSequence)
        }
        // A file that is nearly old would be closed while it is in use.
        let isObsolete = { (member: Member) in now - (member.usedSince ?? now) >= age / 10 * 9 }
        let lacksFile = isWanted && live.count { $0.end == nil } < 2
        if lacksFile, let index = free.lastIndex(where: { !isObsolete($0) }) {
            joining = free.remove(at: index)
            joining?.nonce = nonces.next()
            joining?.end = nil
        }
        let released = live.prefix { $0.end.map { $0 <= needed } ?? false }
        if joining != nil || !released.isEmpty {
            let files = live.dropFirst(released.count) + [joining].compactMap(\.self)
            let changed = WALManifest(
                revision: manifest.revision + 1,
                firstSequence: released.last?.end ?? manifest.firstSequence,
                fileSize: settings.fileSize,
                files: files.map { WALManifest.Entry(number: $0.number, nonce: $0.nonce) })
            return .publish(changed, to: manifestFile)
        }
        let hasTooMany = live.count + free.count > countMax
        if let index = free.firstIndex(where: { hasTooMany || isObsolete($0) }) {
            return .delete(number: free.remove(at: index).number)
        }
        if lacksFile, !isDiskFull, now >= retryTime, let number = unusedNumber {
            return .fill(number: number, size: settings.fileSize)
        }
        guard needed < nextSequence, now >= nextCheck else { return nil }
        nextCheck = now + 1000
        return .check([manifestFile] + live.map(\.file))
    }

    private var unusedNumber: Int? {
        guard live.count + free.count < countMax else { return nil }
        let used = Set((live + free).map(\.number))
        return (0..<settings.fileCountMax).first { !used.contains($0) }
    }

    /// Takes the outcome of a step that ``nextStep(at:isWanted:needed:nextSequence:)`` has returned.
    mutating func end(_ outcome: WALUpkeep.Outcome, at now: Int64, nextSequence: UInt64) {
        let joined = joining.take()
        switch (outcome.step, outcome.failure) {
        case (.reset, nil):
            (manifestFile, manifest) = (outcome.file, outcome.manifest ?? manifest)
            (live, free, position) = ([], [], 0)
        case (.fill(let number, _), nil):
            if let file = outcome.file { free.append(Member(number: number, file: file)) }
        case (.publish(let changed, _), nil):
            let releasedCount = live.count + (joined == nil ? 0 : 1) - changed.files.count
            manifest = changed
            free += live.prefix(releasedCount)
            live.removeFirst(releasedCount)
            if releasedCount > 0, isSound { backoff.reset() }
            if let joined { live.append(joined) }
            // A batch may have failed meanwhile.
            if !isSound, !live.isEmpty { close(through: live.count - 1, nextSequence) }
        case (.fill, .some): pauseUpkeep(at: now)
        case (.reset, .some), (.publish, .some), (.check, .some):
            fail(at: now, nextSequence: nextSequence)
        // The next use of its number removes a file that is left.
        default: break
        }
    }
}
