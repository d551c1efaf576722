// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults
internal import Records

/// The output of `mirror verify`.
struct VerificationSummary {
    private typealias Difference = RecordComparison.Difference

    /// The most partitions and differences that a refusal names.
    private static let refusalNotesMax = 5

    var reports: [PartitionVerifier.Report] = []
    /// The topics that could not be compared.
    var failures: [(topic: String, reason: String)] = []

    var isEqual: Bool { failures.isEmpty && reports.allSatisfy(\.comparison.differences.isEmpty) }

    var text: String {
        let byTopic = Dictionary(grouping: reports, by: \.topic).sorted { $0.key < $1.key }
        let table = Listing(byTopic.map { [.text("topic", $0.key)] + Self.counts(of: $0.value) })
        let verdict = isEqual ? "no record differs from the source" : "the verification has failed"
        return MirrorText.sections([
            table.table(), HumanText.lines(notes.map { Listing.printable($0) } + [verdict]),
        ])
    }

    private var notes: [String] {
        reports.flatMap(Self.notes(on:))
            + failures.map { "\($0.topic): not compared: \($0.reason)" }
    }

    /// The reason to refuse a promotion, unless each key has the same latest value on both sides.
    var promotionRefusal: Fault? {
        let isComplete = reports.allSatisfy { $0.comparison.uncheckedCount == 0 }
        guard !isEqual || !isComplete else { return nil }
        let verdict = isEqual ? "may differ" : "differs"
        let remedy = isComplete ? "Stop the producers" : "Raise delete.retention.ms"
        return Fault(
            .invalidArgument,
            "the copy \(verdict) from its source, which may have removed tombstones before they "
                + "were copied: \(notes.prefix(Self.refusalNotesMax).joined(separator: "; "))",
            hint: "\(remedy) at the source, and delete the topic here, so that the mirror copies "
                + "it again. Groups keep their offsets.")
    }

    var json: JSON {
        let failed = failures.map {
            JSON.row([.text("topic", $0.topic), .text("reason", $0.reason)])
        }
        return .object([
            .init("ok", .bool(isEqual)), .init("partitions", .array(reports.map(Self.json))),
            .init("failures", .array(failed)),
        ])
    }

    private static func json(of report: PartitionVerifier.Report) -> JSON {
        let first = report.comparison.differences.values.map(\.firstOffset).min()
        let place: [Listing.Field] = [
            .text("topic", report.topic), .count("partition", report.partition),
            .count("start", Int(report.offsets.lowerBound.rawValue)),
            .count("end", Int(report.offsets.upperBound.rawValue)),
        ]
        let details: [Listing.Field] = [
            .hidden("first_difference", first.map { .number($0.rawValue) } ?? .null),
            .count("unchecked", report.comparison.uncheckedCount),
            .count("before_start", report.earlierCount), .count("lag", report.lag),
        ]
        return .row(place + counts(of: [report]) + details)
    }

    private static func counts(of reports: [PartitionVerifier.Report]) -> [Listing.Field] {
        func total(_ name: String, _ count: (RecordComparison) -> Int) -> Listing.Field {
            .count(name, reports.reduce(0) { $0 + count($1.comparison) })
        }
        return [total("equal", \.equalCount), total("compacted", \.compactedCount)]
            + Difference.allCases.map { kind in
                total(kind.rawValue) { $0.differences[kind]?.count ?? 0 }
            }
    }

    private static func notes(on report: PartitionVerifier.Report) -> [String] {
        var notes = Difference.allCases.compactMap { kind in
            report.comparison.differences[kind].map {
                "\(HumanText.noun($0.count, "record")) \(phrase(kind)), from offset \($0.firstOffset)"
            }
        }
        if report.earlierCount > 0 {
            notes.append(
                "not compared: \(HumanText.noun(report.earlierCount, "offset")) of the source "
                    + "before this cluster's log start")
        }
        if report.lag > 0 {
            notes.append("not compared: \(HumanText.noun(report.lag, "offset")) not copied yet")
        }
        if report.comparison.uncheckedCount > 0 {
            notes.append(
                "latest values were checked only for the first \(RecordComparison.keysMax) keys")
        }
        return notes.map { "\(report.topic)-\(report.partition): \($0)" }
    }

    private static func phrase(_ difference: Difference) -> String {
        switch difference {
        case .missing: "only at the source"
        case .extra: "only in this cluster"
        case .changed: "with other content than at the source"
        }
    }
}
