// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Decodes nested compounds and compressed messages, within limits for the whole packet.
struct PacketOpening {
    private(set) var messages: [SwimMessage] = []
    private(set) var unreadable = 0
    private(set) var firstFlaw: WireError?
    /// The remaining number of compound parts; starts at the maximum for a single compound.
    private var partsLeft = 255
    private var decompressedLeft = Packet.decompressedMax

    /// Decodes a message of any type; counts it if it is unreadable.
    mutating func open(_ content: UnsafeRawBufferPointer, depth: Int) {
        do throws(WireError) {
            try unsafe openLayer(content, depth: depth)
        } catch {
            skipped(1, error)
        }
    }

    private mutating func skipped(_ count: Int, _ flaw: WireError) {
        unreadable += count
        firstFlaw = firstFlaw ?? flaw
    }

    private mutating func openLayer(
        _ content: UnsafeRawBufferPointer, depth: Int
    ) throws(WireError) {
        var reader = unsafe MessagePackReader(content)
        let type = try reader.byte()
        switch type {
        case SwimType.compound:
            try check(depth)
            unsafe try openCompound(content, depth: depth)
        case SwimType.compress:
            try check(depth)
            let inner = try Compressed.open(&reader, limit: decompressedLeft)
            decompressedLeft -= inner.count
            unsafe inner.span.bytes.withUnsafeBytes { unsafe open($0, depth: depth + 1) }
        default:
            messages.append(try SwimMessage(packetType: type, from: &reader))
        }
    }

    private func check(_ depth: Int) throws(WireError) {
        guard depth < Packet.depthMax else { throw .tooLong(limit: Packet.depthMax) }
    }

    /// Decodes all complete parts of a compound.
    ///
    /// Parts that extend beyond the end of the packet count as unreadable.
    private mutating func openCompound(
        _ content: UnsafeRawBufferPointer, depth: Int
    ) throws(WireError) {
        guard content.count >= Packet.compoundOverhead else { throw .truncated }
        let count = unsafe Int(content[1])
        guard count <= partsLeft else { throw .tooLong(limit: 255) }
        var start = Packet.compoundOverhead + Packet.partOverhead * count
        guard content.count >= start else { throw .truncated }
        partsLeft -= count
        for index in 0..<count {
            let lengthAt = Packet.compoundOverhead + Packet.partOverhead * index
            let length = unsafe Int(content.bigEndian(at: lengthAt, as: UInt16.self))
            guard length <= content.count - start else {
                skipped(count - index, .truncated)
                return
            }
            let part = unsafe UnsafeRawBufferPointer(rebasing: content[start..<(start + length)])
            unsafe open(part, depth: depth + 1)
            start += length
        }
    }
}
