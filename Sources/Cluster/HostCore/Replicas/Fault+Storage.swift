// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import Buckets
package import CommitLog
package import Disk
package import Faults
package import Records

extension Fault {
    /// The hint for a record or batch above the limit of its topic.
    package static let batchSizeHint =
        "Send smaller records or batches, or raise max.message.bytes of the topic."

    /// The fault for an invalid batch.
    package init(_ error: BatchError) {
        switch error {
        case .tooLarge:
            self.init(.batchTooLarge, error.description, hint: Self.batchSizeHint)
        case .checksumMismatch:
            self.init(.corruptBatch, error.description)
        case .unsupportedCodec, .missingLibrary:
            self.init(.unsupportedCompression, error.description)
        case .decompression(.overLimit):
            self.init(.batchTooLarge, error.description)
        case .outOfMemory:
            self.init(.overloaded, error.description)
        default:
            self.init(.invalidBatch, error.description)
        }
    }

    /// The fault for records that violate their topic's rules; `violations` must not be empty.
    package init(_ violations: [RecordRules.Violation]) {
        let records = violations.map(RefusedRecord.init)
        let isFinal = violations.map { if case .undecidedSchema = $0 { false } else { true } }
        guard let first = isFinal.firstIndex(of: true) else {
            self.init(.unreachable, records[0].reason, hint: "Send the batch again.")
            return
        }
        let hint =
            switch violations[first] {
            case .timestamp:
                "Check the producer's clock, and the topic's message.timestamp.* settings."
            case .missingKey: "Give each record a key."
            case .foreignSchema, .undecidedSchema:
                "Use a serializer of the schema registry, or `cordwood produce --schema`."
            }
        self.init(.invalidBatch, records[first].reason, hint: hint)
        refusedRecords = zip(records, isFinal).filter(\.1).map(\.0)
    }

    /// The fault for a batch that conflicts with its producer's sequence number, epoch or
    /// transaction.
    package init(_ error: ProducerError, of name: String) {
        switch error {
        case .outOfOrder: self.init(.outOfOrderSequence, "\(name): \(error)")
        case .staleEpoch: self.init(.invalidProducerEpoch, "\(name): \(error)")
        case .notAdmitted, .inTransaction: self.init(.invalidTransactionState, "\(name): \(error)")
        case .earlierTransactionOpen, .tooManyTransactions:
            self.init(.overloaded, "\(name): \(error)")
        }
    }

    /// The fault for a failed log operation.
    package init(_ error: LogError, of name: String) {
        switch error {
        case .offsetOutOfRange(let offset, let valid):
            self.init(
                .offsetOutOfRange,
                "offset \(offset.rawValue) is out of range: \(name) holds offsets "
                    + "\(valid.lowerBound) to \(valid.upperBound)",
                hint: offset.rawValue < valid.lowerBound
                    ? "Use an offset in that range. The partition keeps no earlier records."
                    : "Use an offset in that range. Later records have not been written yet.",
                validOffsets: valid)
        case .damaged(let damage):
            self.init(
                .dataLoss, "\(name): \(damage)",
                hint: damage.offsets.isEmpty
                    ? ErrorCode.dataLoss.remedy
                    : "records from offset \(damage.offsets.upperBound) onward can be read",
                validOffsets: damage.offsets)
        case .readOnly(let damages):
            let first = damages.first.map { ": \($0)" } ?? ""
            self.init(.partitionReadOnly, "\(name) is read-only\(first)")
        case .diskFull(let file):
            self.init(.diskFull, "\(name): \(file)", hint: ErrorCode.diskFull.remedy)
        case .failed(let file):
            self.init(
                .storageFailed, "\(name): \(file)",
                hint: file.isPassing
                    ? "Try again in a moment: the server reopens the log as soon as it can."
                    : ErrorCode.storageFailed.remedy)
        case .file(let file):
            self.init(Self.code(of: file), "\(name): \(file)")
        case .unsupportedFormat(let path, let version):
            self.init(
                .unsupportedFormat, "\(path) has format version \(version), which is too new")
        case .unusable(let path, let reason):
            self.init(.dataDirectoryUnusable, "\(path) \(reason)")
        case .closed:
            self.init(.shuttingDown, "\(name) is closed")
        }
    }

    /// The fault for a failed read of a log or its archive.
    package init(_ error: UnifiedLogError, of name: String) {
        switch error {
        case .local(let error): self.init(error, of: name)
        case .needsBucket, .bucketUnavailable, .objectUnreadable:
            // Use `overloaded`, because clients then retry and keep their connection.
            self.init(.overloaded, "\(name): \(error)", hint: Self.bucketHint)
        case .objectLost(let damage):
            self.init(
                .dataLoss,
                "\(name): offsets \(damage.offsets.lowerBound) to \(damage.offsets.upperBound - 1) "
                    + "cannot be read: \(damage.reason)",
                hint:
                    "Put the object back, or delete the records before offset \(damage.offsets.upperBound).",
                validOffsets: damage.offsets)
        }
    }

    /// The hint that is added to errors which the bucket has caused.
    ///
    /// These errors have no error code of their own, so the hint points the user to the bucket.
    private static let bucketHint =
        "cordwood remote check, on the machine of a server, tests the bucket."

    /// The fault for a failed request to the bucket.
    package init(_ error: BucketError) {
        let hint = error.isLoss ? nil : Self.bucketHint
        guard error.reason != .stopped else {
            self.init(.shuttingDown, error.description)
            return
        }
        self.init(error.isLoss ? .dataLoss : .storageFailed, error.description, hint: hint)
    }

    /// The fault for a failed file operation in the data directory.
    package init(_ error: FileError) {
        self.init(Self.code(of: error), error.description)
    }

    private static func code(of error: FileError) -> ErrorCode {
        switch error.reason {
        case .noSpace: .diskFull
        case .permission, .readOnly, .notFound, .exists, .replaced: .dataDirectoryUnusable
        case .descriptors, .memory: .overloaded
        case .inputOutput, .other: .storageFailed
        }
    }
}

extension RefusedRecord {
    fileprivate init(_ violation: RecordRules.Violation) {
        switch violation {
        case .missingKey(let index):
            self.init(
                index: index, reason: BatchError.missingKey(at: index).description,
                hasInvalidTimestamp: false)
        case .foreignSchema(let tag, let side, let index):
            let flaw = tag.map { "schema \($0), which is not registered for this topic" }
            self.init(
                index: index, reason: "the \(side) of record \(index) names \(flaw ?? "no schema")",
                hasInvalidTimestamp: false)
        case .undecidedSchema(_, let side, let index):
            self.init(
                index: index,
                reason: "the server is looking up the schema of the \(side) of record \(index)",
                hasInvalidTimestamp: false)
        case .timestamp(let time, let index, let valid):
            let limit =
                time.rawValue < valid.lowerBound
                ? "before.max.ms allows none before \(valid.lowerBound)"
                : "after.max.ms allows none after \(valid.upperBound)"
            self.init(
                index: index,
                reason: "record \(index) has the timestamp \(time.rawValue), and message.timestamp."
                    + limit, hasInvalidTimestamp: true)
        }
    }
}
