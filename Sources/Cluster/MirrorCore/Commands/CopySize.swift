// SPDX-License-Identifier: Apache-2.0

internal import Completions
internal import Faults
internal import Records

/// The part of a source's partition that a mirror would copy.
struct CopySize {
    /// The upper limit for a partition's size and offset count, so that sums cannot overflow.
    static let sizeMax: Int64 = 1 << 46

    /// The source's log start offset.
    var start: Offset
    /// The offset below which the source has its records only in object storage.
    var localStart: Offset
    /// The first offset to copy.
    var copyStart: Offset
    var end: Offset

    var offsetCount: Int64 { count(from: max(start, copyStart)) }

    /// Whether other offsets are copied than those on the source's disk.
    var isEstimated: Bool { offsetCount != localCount }

    private var localCount: Int64 { count(from: max(start, localStart)) }

    private func count(from offset: Offset) -> Int64 {
        min(max(0, Int64(end.distance(from: offset))), Self.sizeMax)
    }

    /// Returns the bytes to copy; `nil` if the source's disk has no records to estimate them from.
    ///
    /// Kafka's protocol tells only the size on the disk, so all records count as equally large.
    func bytes(onDisk size: Int64) -> Int64? {
        guard isEstimated else { return size }
        guard localCount > 0 else { return nil }
        let estimate = Double(size) * Double(offsetCount) / Double(localCount)
        return Int64(min(max(0, estimate), Double(Self.sizeMax)))
    }

    /// Reads the offsets of partitions.
    ///
    /// - Parameter startTime: The time at which the copy of the partitions begins; `nil` for none.
    static func read(
        of partitions: [SourcePartition], startTime: Int64?, from source: SourceClient,
        then resume: @escaping ([Result<CopySize, Fault>]) -> Void
    ) {
        source.listOffsets(at: .earliest, of: partitions) { starts in
            func finish(copyStarts: [Result<Offset, Fault>]) {
                source.findLocalStarts(of: partitions) { localStarts in
                    source.listOffsets(at: .latest, of: partitions) { ends in
                        resume(
                            partitions.indices.map { index in
                                Result { () throws(Fault) in
                                    CopySize(
                                        start: try starts[index].get(),
                                        localStart: try localStarts[index].get(),
                                        copyStart: try copyStarts[index].get(),
                                        end: try ends[index].get())
                                }
                            })
                    }
                }
            }
            guard let startTime else { return finish(copyStarts: starts) }
            source.findOffsets(at: startTime, of: partitions) { finish(copyStarts: $0) }
        }
    }
}
