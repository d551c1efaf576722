// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Replication

/// Asks a leader what other settings would delete from partitions.
///
/// For each: topic id, u32 partition, i64 retention time and size, each -1 for no limit, and u8 1 if
/// evicted records are deleted or else 0.
struct ForecastCall: PeerCall, Equatable {
    struct Question: Sendable, Equatable {
        var group: GroupID
        var limits: RetentionForecast.Limits
    }

    /// For each partition u8 0 without an answer, or 1 and as i64 its records, the deleted ones, and
    /// their bytes.
    struct Response: PeerPayload, Equatable {
        var forecasts: [RetentionForecast?]
    }

    static let kind = PeerCallKind.forecast
    /// The leader may have to read manifests from the bucket.
    static let timeout = Duration.seconds(8)

    var questions: [Question]
}

extension ForecastCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        questions = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            Question(
                group: try reader.group(),
                limits: RetentionForecast.Limits(
                    milliseconds: try reader.limit(), bytes: try reader.limit(),
                    deletesEvicted: try reader.isSet()))
        }
    }

    func append(to bytes: inout [UInt8]) {
        for question in questions {
            bytes.append(question.group)
            bytes.appendBigEndian(question.limits.milliseconds ?? -1)
            bytes.appendBigEndian(question.limits.bytes ?? -1)
            bytes.append(question.limits.deletesEvicted ? 1 : 0)
        }
    }
}

extension ForecastCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        forecasts = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            guard try reader.isSet() else { return nil }
            return RetentionForecast(
                recordCount: try required(reader.limit()),
                deletedCount: try required(reader.limit()),
                deletedBytes: try required(reader.limit()))
        }
    }

    func append(to bytes: inout [UInt8]) {
        for forecast in forecasts {
            bytes.append(forecast == nil ? 0 : 1)
            guard let forecast else { continue }
            for figure in [forecast.recordCount, forecast.deletedCount, forecast.deletedBytes] {
                bytes.appendBigEndian(figure)
            }
        }
    }
}

extension ByteReader {
    /// Reads an i64 that is not negative, or -1 for none.
    fileprivate mutating func limit() throws(Malformed) -> Int64? {
        let value = try integer(Int64.self)
        guard value >= -1 else { throw Malformed() }
        return value < 0 ? nil : value
    }

    fileprivate mutating func isSet() throws(Malformed) -> Bool {
        let value = try integer(UInt8.self)
        guard value < 2 else { throw Malformed() }
        return value == 1
    }
}
