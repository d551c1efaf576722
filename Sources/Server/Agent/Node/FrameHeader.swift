// SPDX-License-Identifier: Apache-2.0

internal import NIOCore

/// The nine bytes in front of each HTTP/2 frame (RFC 9113 4.1).
struct FrameHeader: Equatable {
    static let size = 9
    static let flagsPosition = 4

    let length: Int
    let type: UInt8
    let flags: UInt8
    let stream: UInt32

    var frameSize: Int { Self.size + length }
    /// Whether it is DATA or HEADERS.
    var carriesAnswer: Bool { type <= 1 }
    var isData: Bool { type == 0 }
    var isHeaders: Bool { type == 1 }
    var isPriority: Bool { type == 2 }
    var isSettings: Bool { type == 4 }
    var isWindowUpdate: Bool { type == 8 }

    /// Reads the header at a position; `nil` if it is incomplete.
    init?(_ bytes: ByteBuffer, at index: Int? = nil) {
        let index = index ?? bytes.readerIndex
        guard bytes.writerIndex - index >= Self.size,
            let start = bytes.getInteger(at: index, as: UInt32.self),
            let flags = bytes.getInteger(at: index + Self.flagsPosition, as: UInt8.self),
            let stream = bytes.getInteger(at: index + 5, as: UInt32.self)
        else { return nil }
        length = Int(start >> 8)
        type = UInt8(truncatingIfNeeded: start)
        self.flags = flags
        self.stream = stream & 0x7fff_ffff
    }
}
