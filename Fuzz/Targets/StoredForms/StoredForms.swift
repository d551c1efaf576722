// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import Bytes
import ClusterCore
import CommitLog
import GroupCore
import Records
import SimulatedDisk

/// Reads bytes in the form that the first byte names: envelopes and headers of files, events of the
/// cluster, records of groups, messages between members of a group, objects in a bucket, reports of
/// servers.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzStoredForms(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    guard let start, count >= 2 else { return 0 }
    var bytes = [UInt8](UnsafeRawBufferPointer(start: start + 2, count: count - 2))
    switch start[0] % 10 {
    case 0: readEnvelope(&bytes)
    case 1: readStoreHeader(&bytes)
    case 2: readEvent(bytes)
    case 3: readGroupRecord(bytes, split: Int(start[1]))
    case 4: _ = ConsumerSubscription(bytes)
    case 5: _ = ConsumerAssignment(bytes)
    case 7: readDescription(bytes)
    case 8:
        if let state = ArchiveState(payload: bytes) { precondition(state.payload == bytes) }
        if let mark = MirrorMark(payload: bytes) { precondition(mark.padEnd >= .zero) }
    case 9: readPoint(bytes)
    default:
        if let report = ServerReport(bytes) { precondition(ServerReport(report.encoded) != nil) }
        if let report = ClientReport(bytes) { precondition(ClientReport(report.encoded) != nil) }
    }
    return 0
}

/// An envelope with its checksum set right, and its payload.
private func readEnvelope(_ bytes: inout [UInt8]) {
    bytes.withUnsafeMutableBytes { bytes in
        let group: UInt64 = bytes.count >= 24 ? bytes.bigEndian(at: 16) : 0
        if bytes.count >= FrameHeader.size {
            let sum = CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[..<76]))
            bytes.storeBigEndian(sum, at: 76)
        }
        let whole = UnsafeRawBufferPointer(bytes)
        do throws(FrameHeader.Flaw) {
            let header = try FrameHeader(checking: whole, group: group, salt: nil)
            guard header.frameLength <= whole.count else { return }
            let payload = whole[FrameHeader.size..<header.frameLength]
            try header.check(payload: UnsafeRawBufferPointer(rebasing: payload))
        } catch {
            precondition(!"\(error)".isEmpty)
        }
    }
}

private func readStoreHeader(_ bytes: inout [UInt8]) {
    bytes.withUnsafeMutableBytes { bytes in
        if bytes.count >= StoreHeader.size {
            let sum = CRC32C.checksum(
                UnsafeRawBufferPointer(rebasing: bytes[..<(StoreHeader.size - 4)]))
            bytes.storeBigEndian(sum, at: StoreHeader.size - 4)
        }
        do throws(StoreHeader.Flaw) {
            _ = try StoreHeader(checking: UnsafeRawBufferPointer(bytes), group: nil)
        } catch {
            precondition(!"\(error)".isEmpty)
        }
    }
}

private func readEvent(_ bytes: [UInt8]) {
    guard let event = ClusterEvent(bytes) else { return }
    precondition(ClusterEvent(event.encoded) == event, "\(event) is not what was written")
}

/// A manifest or the footer of an object, which their magic numbers tell apart.
private func readDescription(_ bytes: [UInt8]) {
    var reader = ByteReader(bytes)
    if let manifest = try? Manifest(&reader) {
        precondition(manifest.rows.allSatisfy { $0.first < $0.end })
    }
    reader = ByteReader(bytes)
    if let footer = try? SliceFooter(&reader) {
        reader = ByteReader(footer.encoded)
        precondition((try? SliceFooter(&reader))?.encoded == footer.encoded)
    }
}

/// The bytes of a restore point between its header and its checksum.
private func readPoint(_ bytes: [UInt8]) {
    let (cluster, name) = (StoreID(rawValue: 7), PointName(number: 2, random: 3))
    var object =
        RestorePoint(of: cluster, name: name, time: .none).encoded.prefix(60) + bytes as [UInt8]
    object.appendBigEndian(CRC32C.checksum(object))
    let bucket = SimulatedBucket()
    bucket[ObjectKeys(of: cluster).point(name)] = object
    guard let point = try? RestorePoint(name, of: cluster, in: bucket) else { return }
    bucket[ObjectKeys(of: cluster).point(name)] = point.encoded
    precondition((try? RestorePoint(name, of: cluster, in: bucket)) == point)
}

private func readGroupRecord(_ bytes: [UInt8], split: Int) {
    let key = [UInt8](bytes.prefix(split))
    let value = split & 1 == 0 ? [UInt8](bytes.dropFirst(split)) : nil
    do throws(GroupRecordError) {
        let record = try GroupRecord(key: key, value: value)
        let again = try GroupRecord(key: record.key, value: record.value)
        precondition(again == record, "\(record) is not what was written")
    } catch {
        precondition(!"\(error)".isEmpty)
    }
}
