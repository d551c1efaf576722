// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// A change of one file or folder of a data directory.
struct FileHarm: CustomStringConvertible {
    /// A kind of file.
    enum Target {
        case oldestStore, anyStore, activeStore, checkpoint, cleaned, anyOfLog, logFolder
        case journal, wal, identity, disk

        /// The kinds in a log's folder; those that matter most come twice.
        static let ofLog: [Target] = [
            .oldestStore, .oldestStore, .anyStore, .activeStore, .activeStore, .checkpoint,
            .checkpoint, .cleaned, .anyOfLog, .anyOfLog, .logFolder,
        ]
        static let ofServer: [Target] = [.journal, .journal, .wal, .wal, .identity]
    }

    enum Effect: CaseIterable { case deleted, emptied, cut, flipped, older }

    var target: Target
    var effect: Effect
    /// The folder of the log; `nil` for the other targets.
    var folder: String?

    private static let root = "/data"

    /// The rollback of a whole disk.
    static let rollback = FileHarm(target: .disk, effect: .older)

    var description: String { "\(target) \(effect)" }

    /// Whether the server forgets votes and acknowledgements without any sign of it.
    var rollsBackVotes: Bool { effect == .older && (target == .journal || target == .disk) }

    /// Changes the disk, unless it has no such file.
    ///
    /// - Parameter image: The source of older copies.
    /// - Returns: The path.
    func apply(
        to disk: SimulatedFileSystem, image: SimulatedFileSystem?, _ random: inout SplitMix64
    ) -> String? {
        guard let source = effect == .older ? image : disk, let path = path(on: source, &random)
        else { return nil }
        let isFolder = target == .logFolder || target == .disk
        switch effect {
        case .deleted: disk.erase(path)
        case .older: disk.restore(path, from: source)
        case .emptied where isFolder, .cut where isFolder, .flipped where isFolder:
            disk.paths(in: path).forEach(disk.erase)
        case .emptied: disk.truncate(path, to: 0)
        case .cut: disk.truncate(path, to: position(in: path, on: disk, &random))
        case .flipped:
            // Single bits seldom hit the small records of the write-ahead log.
            for _ in 0..<(target == .wal ? random.pick([1, 20, 200]) : 1) {
                let index = position(in: path, on: disk, &random)
                disk.flipBit(path, at: index, bit: random.pick(0...7))
            }
        }
        return path
    }

    private func path(on disk: SimulatedFileSystem, _ random: inout SplitMix64) -> String? {
        let paths = disk.paths(in: folder ?? Self.root + (target == .wal ? "/wal" : ""))
        let stores = paths.filter { $0.hasSuffix(".store") }
        let candidates: [String] =
            switch target {
            case .oldestStore: Array(stores.prefix(1))
            case .anyStore: stores
            case .activeStore: stores.suffix(1)
            case .checkpoint: paths.filter { $0.hasSuffix("/checkpoint") }
            case .cleaned: paths.filter { $0.hasSuffix("/cleaned") }
            case .anyOfLog, .wal: paths
            case .logFolder: paths.isEmpty ? [] : [folder].compactMap(\.self)
            case .journal: paths.filter { $0.hasSuffix("/" + HardStateJournal.name) }
            case .identity: paths.filter { $0.hasSuffix(".id") || $0.hasSuffix("/deletions") }
            case .disk: [Self.root]
            }
        return candidates.isEmpty ? nil : random.pick(candidates)
    }

    /// A position before the zeros at the end of a file.
    private func position(
        in path: String, on disk: SimulatedFileSystem, _ random: inout SplitMix64
    ) -> Int {
        random.pick(0...(disk.contents(path)?.lastIndex { $0 != 0 } ?? 0))
    }
}

extension FileHarm {
    /// Draws a harm of one file or of a log's folder.
    init(_ random: inout SplitMix64) {
        self.init(
            target: random.pick(random.happens(percent: 80) ? Target.ofLog : Target.ofServer),
            effect: random.pick(Effect.allCases + [.deleted, .older]))
    }
}

extension SimulatedFileSystem {
    /// The paths in a folder; none if it is missing, or if the disk is stopped.
    fileprivate func paths(in folder: String) -> [String] {
        ((try? list(folder)) ?? []).map { folder + "/" + $0 }
    }
}
