// SPDX-License-Identifier: Apache-2.0

internal import Disk

/// Work on the files of a ``WriteAheadLog`` beside its batches; any thread may run it.
package struct WALUpkeep: Sendable {
    enum Step: Sendable {
        /// Begin anew, without files.
        case reset(firstSequence: UInt64)
        case fill(number: Int, size: Int)
        case publish(WALManifest, to: any File)
        case delete(number: Int)
        /// Fail if one of the files was removed or replaced.
        case check([any File])
        /// Sync the stores of a log that has left.
        case flush([any File])
        /// Copy the records of logs that have failed, up to a sequence number.
        ///
        /// Each store gets an empty record too, so that the replay raises its generation.
        case park([(folder: String, stores: [WALRecord.Store])], WALManifest, end: UInt64)
        case sweep
    }

    /// The result of a step.
    package struct Outcome: Sendable {
        let step: Step
        var failure: WALError?
        /// The file that was filled, or the manifest's after a reset.
        var file: (any File)?
        var manifest: WALManifest?
        /// The folders of the logs that are parked.
        var parked: [String] = []
    }

    let step: Step
    let folder: WALFolder

    /// Blocks.
    package func run() -> Outcome {
        var outcome = Outcome(step: step)
        do throws(FileError) {
            try run(into: &outcome)
        } catch {
            outcome.failure = .file(error)
        }
        return outcome
    }

    private func run(into outcome: inout Outcome) throws(FileError) {
        switch step {
        case .reset(let sequence):
            let (file, manifest) = try folder.empty(firstSequence: sequence)
            (outcome.file, outcome.manifest) = (file, manifest)
        case .fill(let number, let size): outcome.file = try folder.fill(number, size: size)
        case .publish(let manifest, let file): try manifest.write(to: file)
        case .delete(let number): try folder.removeIfPresent(folder.path(ofFile: number))
        case .check(let files):
            for file in files where !file.isInPlace {
                throw FileError(.write, file.path, code: 0, reason: .replaced)
            }
        case .flush(let stores): for store in stores { try store.sync() }
        case .park(let logs, let manifest, let end):
            let scan = try WALScan(manifest, in: folder, end: end)
            for (name, stores) in logs where try !folder.isGone(name) {
                let markers = stores.map { store in
                    // After a loss, a byte that matches nothing keeps the log from opening.
                    FoundRecord(
                        record: WALRecord(
                            folder: name, store: store, position: UInt64(StoreHeader.size),
                            length: scan.loss == nil ? 0 : 1, checksum: 0))
                }
                try LogReplay(
                    name: name, records: markers + scan.records[name, default: []], folder: folder
                ).park()
            }
            if try folder.exists { try folder.fileSystem.syncDirectory(folder.path) }
            outcome.parked = try folder.parkedFolders()
        case .sweep: outcome.parked = try folder.sweep()
        }
    }
}
