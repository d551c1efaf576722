// SPDX-License-Identifier: Apache-2.0

package import Bytes

extension LogIndex: ByteCodable {}
extension Term: ByteCodable {}
extension Timestamp: ByteCodable {}

extension Offset: ByteCodable {
    /// Reads an i64, and refuses a negative offset.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(try reader.readNonNegative(Int64.self))
    }
}
