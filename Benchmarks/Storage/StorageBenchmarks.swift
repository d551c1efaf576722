// SPDX-License-Identifier: Apache-2.0

import Measuring

/// Measures the storage engine against the plain calls that it is made of.
@main
struct StorageBenchmarks {
    private static let help = """
        usage: bench-storage [OPTION...]

        Measures the storage engine beside plain file calls. A rate is the median of the rounds,
        after one that is not counted. Engine and plain calls take turns, so that both write to
        equally warm memory.

        append   one caller appends batches of 64 KiB without sync, beside pwrite
        fsync    64 callers append such batches with sync, beside pwrite and fdatasync of 1 MiB
        records  one caller appends single records of 100 B to an embedded broker, without sync
        read     reads with checksums from the page cache, beside pread
        recover  opens a log after a crash, with an unsynced tail
        open     opens a log of 1,000 segments after a clean stop
        access   the time that 10,000 access rules add to a request
        many     the file descriptors of 10,000 open logs with 10 segments each

        --only NAME         run one measurement
        --rounds N          rounds that count (5)
        --megabytes N       data of a round (256)
        --open-gigabytes N  size of the log of `open` (10)
        --dir DIR           where files are written: a disk, not a RAM disk (.build)
        """

    static func main() async throws {
        let arguments = Arguments(help: help)
        let root = arguments.directory("cordwood-bench-storage")
        let rounds = arguments["--rounds", default: 5]
        let bytes = arguments["--megabytes", default: 256] << 20
        let openBytes = arguments["--open-gigabytes", default: 10] << 30
        let append = AppendMeasures(root: root, rounds: rounds, bytes: bytes)
        let read = ReadMeasures(root: root, rounds: rounds, bytes: bytes)
        try await arguments.run(
            in: root,
            [
                ("append", { [try append.appendToPageCache()] }),
                ("fsync", { [try await append.appendSynced()] }),
                ("records", { [try await append.appendSingleRecords()] }),
                ("read", { [try read.readSequentially()] }),
                ("recover", { [try read.recover()] }),
                ("open", { [try read.openCleanly(bytes: openBytes, segments: 1000)] }),
                ("access", { [try await AccessMeasures.judge(root: root, rounds: rounds)] }),
                ("many", { [try read.openManyLogs(10_000)] }),
            ])
    }
}
