// SPDX-License-Identifier: Apache-2.0

package import Disk
package import Sharing

/// The files and batches of a write-ahead log, which the shards of a server share; any thread may call.
package final class WALWriter: Sendable {
    package let folder: WALFolder
    let settings: WALSettings
    let shardCount: Int
    let sequencer: Shared<WALSequencer>
    /// Held while a batch is written, unlike the sequencer.
    private let writing: Shared<Void>

    /// A write-ahead log without files, which it makes when they are first needed.
    ///
    /// - Parameters:
    ///   - parked: The result of ``WALFolder/clear()``.
    ///   - seed: Secret, and different at each start.
    package init(
        in folder: WALFolder, settings: WALSettings, parked: [String], seed: UInt64,
        shardCount: Int = 1, locks: LockMaker = { nil }
    ) {
        self.folder = folder
        self.settings = settings
        self.shardCount = shardCount
        sequencer = Shared(
            WALSequencer(settings, shardCount: shardCount, parked: parked, seed: seed), locks)
        writing = Shared((), locks)
    }

    /// Whether any shard had records at its last turn that were neither flushed nor parked.
    package var hasRecords: Bool { sequencer.with { $0.hasRecords } }

    /// Writes the batches up to one, unless another thread has done so; blocks.
    fileprivate func write(through sequence: UInt64) -> Result<Void, FileError> {
        func outcome() -> Result<Void, FileError>? { sequencer.with { $0.result(of: sequence) } }
        while true {
            if let result = outcome() { return result }
            writing.with { _ in
                guard outcome() == nil else { return }
                let (batch, time) = sequencer.with { $0.beginWrite() }
                let result = batch.run()
                sequencer.with { $0.endWrite(result, at: time) }
            }
        }
    }
}

/// Makes the batch with a shard's latest records durable; any thread may run it.
package struct WALCommit: Sendable {
    let writer: WALWriter
    let sequence: UInt64

    /// Blocks.
    package func run() -> Result<Void, FileError> { writer.write(through: sequence) }
}
