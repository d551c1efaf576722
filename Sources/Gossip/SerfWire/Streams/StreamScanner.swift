// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Finds the end of the single message on a stream, while its bytes arrive in pieces.
///
/// A stream has no length prefix, and the peer may keep its side open, so only the message's own
/// maps show where it ends.
///
/// The scanner reads the heads of MessagePack values and builds no values. It looks at each byte
/// once, except for heads that were split between pieces.
public struct StreamScanner: Sendable {
    public enum Progress: Sendable, Hashable {
        /// The message is incomplete.
        case needsMore
        /// The message is complete: the first `length` bytes of the stream, including the label.
        case complete(length: Int)
    }

    /// The default maximum size of a stream, headers included: 20 MiB and 64 KiB.
    public static let bytesMaxDefault = (20 << 20) + (64 << 10)
    /// The maximum size of the map before records or bytes.
    ///
    /// Known maps have less than 64 bytes.
    static let headerMax = 1024

    private enum Stage {
        case label
        case type
        case encryptedLength
        /// The map that tells the number of records and the size of the bytes after it.
        case header
        case values
        case tail
    }

    private let bytesMax: Int
    private let label: [UInt8]
    private var stage = Stage.label
    private var type: UInt8 = 0
    /// The position of the next head.
    private var position = 0
    /// The position of the header.
    private var headerStart = 0
    /// The number of values still expected.
    private var pending = 0
    /// The number of bytes expected after the last value.
    private var tail = 0

    /// - Parameters:
    ///   - label: The label with which the stream must begin: the cluster's on an accepted stream,
    ///     none on a dialled one.
    ///   - bytesMax: The maximum size of the stream, headers included.
    public init(label: [UInt8] = [], bytesMax: Int = bytesMaxDefault) {
        self.label = Label.header(label)
        self.bytesMax = bytesMax
    }

    /// Scans the bytes received so far.
    ///
    /// - Parameter bytes: The stream from its beginning: the bytes of the previous call, and more.
    /// - Throws: ``WireError`` as soon as no valid message is possible; do not use the scanner
    ///   afterwards. no use then.
    public mutating func scan(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> Progress {
        while true {
            let isDone: Bool
            switch stage {
            case .label: isDone = unsafe try scanLabel(bytes)
            case .type: isDone = unsafe try scanType(bytes)
            case .encryptedLength: isDone = unsafe try scanEncryptedLength(bytes)
            case .header: isDone = unsafe try scanHeader(bytes)
            case .values:
                isDone = unsafe try scanValues(bytes, end: bytesMax)
                if isDone { stage = .tail }
            case .tail:
                guard tail <= bytesMax - position else { throw .tooLong(limit: bytesMax) }
                let end = position + tail
                return bytes.count >= end ? .complete(length: end) : .needsMore
            }
            guard isDone else {
                guard bytes.count < bytesMax else { throw .tooLong(limit: bytesMax) }
                return .needsMore
            }
        }
    }

    /// Scans the bytes received so far, from an array.
    public mutating func scan(_ bytes: [UInt8]) throws(WireError) -> Progress {
        try unsafe bytes.span.bytes.withUnsafeBytes { content throws(WireError) in
            unsafe try scan(content)
        }
    }

    private mutating func scanLabel(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> Bool {
        guard !label.isEmpty else {
            guard let first = unsafe bytes.first else { return false }
            guard first != SwimType.label else { throw .wrongLabel }
            stage = .type
            return true
        }
        for index in 0..<min(label.count, bytes.count) {
            guard unsafe bytes[index] == label[index] else { throw .wrongLabel }
        }
        guard bytes.count >= label.count else { return false }
        position = label.count
        stage = .type
        return true
    }

    private mutating func scanType(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> Bool {
        guard bytes.count > position else { return false }
        type = unsafe bytes[position]
        position += 1
        headerStart = position
        pending = 1
        switch type {
        case SwimType.ping, SwimType.ack, SwimType.compress, SwimType.error: stage = .values
        case SwimType.pushPull, SwimType.user: stage = .header
        case SwimType.encrypt: stage = .encryptedLength
        default: throw .unknownType(type)
        }
        return true
    }

    private mutating func scanEncryptedLength(
        _ bytes: UnsafeRawBufferPointer
    ) throws(WireError) -> Bool {
        guard bytes.count >= position + 4 else { return false }
        let length = unsafe Int(bytes.bigEndian(at: position, as: UInt32.self))
        guard length <= EncryptedFrame.streamFrameMax else {
            throw .tooLong(limit: EncryptedFrame.streamFrameMax)
        }
        guard length >= EncryptedFrame.size(ofMessage: 0) else {
            throw .malformed("an encrypted stream is shorter than its nonce and tag")
        }
        position += 4
        tail = length
        stage = .tail
        return true
    }

    /// Skips the header, and reads from it how much data follows.
    private mutating func scanHeader(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> Bool {
        guard unsafe try scanValues(bytes, end: headerStart + Self.headerMax) else { return false }
        let header = unsafe UnsafeRawBufferPointer(rebasing: bytes[headerStart..<position])
        var reader = unsafe MessagePackReader(header)
        if type == SwimType.pushPull {
            let header = try PushPullHeader(from: &reader)
            pending = header.nodes
            tail = header.userStateLength
        } else {
            tail = try UserMessageHeader(from: &reader).length
        }
        guard pending + tail <= bytesMax - position else { throw .tooLong(limit: bytesMax) }
        stage = .values
        return true
    }

    /// Skips the values that are complete; `true` if no more are expected.
    ///
    /// - Parameter end: The position by which the values must end.
    private mutating func scanValues(
        _ bytes: UnsafeRawBufferPointer, end: Int
    ) throws(WireError) -> Bool {
        var reader = unsafe MessagePackReader(bytes)
        while pending > 0 {
            reader.position = position
            let token: MessagePackToken
            do throws(WireError) {
                token = try MessagePackToken(at: &reader)
            } catch .truncated {
                return false
            }
            let next = reader.position + token.length
            let pendingNext = pending + token.children - 1
            // Each expected value takes at least one byte.
            guard next + pendingNext <= end else { throw .tooLong(limit: end) }
            guard next <= bytes.count else { return false }
            position = next
            pending = pendingNext
        }
        return true
    }
}
