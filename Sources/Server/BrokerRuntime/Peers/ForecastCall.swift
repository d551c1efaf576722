// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import ClusterCore
internal import Completions
internal import Replication

/// Asks a leader what other settings would delete from partitions.
///
/// For each: topic id, u32 partition, i64 retention time and size, each -1 for no limit, and u8 1 if
/// evicted records are deleted or else 0.
struct ForecastCall: PeerCall, Equatable {
    struct Question: Sendable, Equatable {
        var group: RaftGroupID
        var limits: RetentionForecast.Limits
    }

    /// For each partition u8 0 without an answer, or 1 and as i64 its records, the deleted ones, and
    /// their bytes.
    struct Response: ByteCodable, Equatable {
        var forecasts: [RetentionForecast?]
    }

    static let kind = PeerCallKind.forecast
    /// The leader may have to read manifests from the bucket.
    static let timeout = Duration.seconds(8)

    var questions: [Question]
}

extension ForecastCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        questions = try reader.readToEnd()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(toEnd: questions) }
}

extension ForecastCall.Question: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        limits = RetentionForecast.Limits(
            milliseconds: try reader.readLimit(), bytes: try reader.readLimit(),
            deletesEvicted: try reader.readStrictBool())
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(limit: limits.milliseconds)
        bytes.write(limit: limits.bytes)
        bytes.write(limits.deletesEvicted)
    }
}

extension ForecastCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        forecasts = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            try reader.readStrictOptional()
        }
    }

    func append(to bytes: inout [UInt8]) { bytes.write(toEnd: forecasts) }
}

extension RetentionForecast: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            recordCount: try reader.readNonNegative(Int64.self),
            deletedCount: try reader.readNonNegative(Int64.self),
            deletedBytes: try reader.readNonNegative(Int64.self))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(recordCount)
        bytes.write(deletedCount)
        bytes.write(deletedBytes)
    }
}

extension ByteReader {
    /// Reads an i64 that is not negative, or -1 for no limit.
    fileprivate mutating func readLimit() throws(Malformed) -> Int64? {
        let value = try read(Int64.self)
        guard value >= -1 else { throw Malformed() }
        return value < 0 ? nil : value
    }
}

extension [UInt8] {
    fileprivate mutating func write(limit: Int64?) { write(limit ?? -1) }
}
