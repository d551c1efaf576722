// SPDX-License-Identifier: Apache-2.0

/// The name of a field, compared with literals in a `switch` without a copy.
///
/// It must not outlive the bytes from which it was read.
@safe
public struct MessagePackKey {
    private let bytes: UnsafeRawBufferPointer

    init(_ bytes: UnsafeRawBufferPointer) {
        unsafe self.bytes = bytes
    }

    /// Returns whether a key equals a name, byte by byte.
    @inline(__always)
    public static func ~= (name: StaticString, key: MessagePackKey) -> Bool {
        guard unsafe name.utf8CodeUnitCount == key.bytes.count else { return false }
        let start = unsafe UnsafeRawPointer(name.utf8Start)
        for index in 0..<name.utf8CodeUnitCount {
            guard unsafe start.load(fromByteOffset: index, as: UInt8.self) == key.bytes[index]
            else { return false }
        }
        return true
    }
}
