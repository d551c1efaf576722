// SPDX-License-Identifier: Apache-2.0

internal import NIOHTTP2

/// The frames that do not reach the HTTP/2 handler.
enum ControlFrame: Equatable {
    case ping
    case reset(HTTP2StreamID)
    /// A frame after GOAWAY that concerns no open call.
    case late(FrameHeader)

    static let pingSize = FrameHeader.size + 8
    static let resetSize = FrameHeader.size + 4
    /// The flag of a ping's answer.
    static let acknowledged: UInt8 = 1

    /// The frame with this header; `nil` for all others and for those that are malformed.
    init?(_ header: FrameHeader) {
        switch (header.type, header.length) {
        case (6, 8) where header.flags & Self.acknowledged == 0 && header.stream == 0: self = .ping
        case (3, 4) where header.stream != 0: self = .reset(HTTP2StreamID(Int(header.stream)))
        default: return nil
        }
    }
}
