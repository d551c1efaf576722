// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import NIOCore

extension ByteBuffer {
    /// Writes a frame, whose payload `write` appends.
    mutating func writeFrame(_ kind: Frame.Kind, payload write: (inout ByteBuffer) -> Void) {
        let start = writerIndex
        writeRepeatingByte(0, count: Frame.headSize)
        write(&self)
        let length = writerIndex - start - Frame.headSize
        precondition(length <= Frame.payloadSizeMax, "a frame of \(length) bytes")
        setInteger(UInt32(length), at: start)
        setInteger(kind.rawValue, at: start + 8)
        let sum = withUnsafeReadableBytes { bytes in
            CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[(start + 8 - readerIndex)...]))
        }
        setInteger(sum, at: start + 4)
    }

    /// A ping that arrives only if the link passes packets of full size.
    static var probe: ByteBuffer { .frame(.ping, Array(repeating: 0, count: Pong.probeSize)) }

    /// Returns a buffer with one frame.
    static func frame(_ kind: Frame.Kind, _ head: [UInt8] = [], _ payload: [UInt8] = [])
        -> ByteBuffer
    {
        var buffer = ByteBuffer()
        buffer.reserveCapacity(Frame.headSize + head.count + payload.count)
        buffer.writeFrame(kind) {
            $0.writeBytes(head)
            $0.writeBytes(payload)
        }
        return buffer
    }
}
