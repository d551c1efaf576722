// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CordwoodClient

/// Formats transactions as rows and as text.
enum TransactionRows {
    /// The fields of a transaction; a table counts its partitions and groups, and JSON lists them.
    static func fields(of transaction: TransactionStatus) -> [Listing.Field] {
        let partitions = transaction.partitions.map { entry in
            JSON.object([
                .init("topic", .string(entry.topic)), .init("partition", .number(entry.partition)),
            ])
        }
        let origin = transaction.mirror.map { "(producer \(transaction.producerID) of \($0))" }
        return [
            Listing.Field(
                name: "id", json: .string(transaction.id), text: origin ?? transaction.id,
                isNumber: false),
            .text("state", transaction.state.rawValue),
            GroupRows.seconds("age_seconds", transaction.age),
            GroupRows.seconds("timeout_seconds", origin == nil ? transaction.timeout : nil),
            counted("partitions", partitions),
            counted("groups", transaction.groups.map { .string($0) }),
            .hidden("producer_id", .number(transaction.producerID)),
            .hidden("producer_epoch", .number(transaction.producerEpoch)),
            .hidden("start_time", .text(transaction.startTime?.text)),
            .hidden("mirror", .text(transaction.mirror)),
        ]
    }

    /// A headline, and tables of the partitions and groups.
    static func text(of transaction: TransactionStatus) -> String {
        var parts = [transaction.state.rawValue]
        if let age = transaction.age { parts.append("began \(HumanText.duration(age)) ago") }
        parts += [
            "timeout \(HumanText.duration(transaction.timeout))",
            "producer \(transaction.producerID)",
            "epoch \(transaction.producerEpoch)",
        ]
        if let coordinator = transaction.coordinator { parts.append("coordinator \(coordinator)") }
        let tables = [
            Listing(
                transaction.partitions.map {
                    [.text("topic", $0.topic), .count("partition", $0.partition)]
                }),
            Listing(transaction.groups.map { [.text("group", $0)] }),
        ]
        return Listing.printable("\(transaction.id)  \(parts.joined(separator: ", "))") + "\n"
            + tables.filter { !$0.rows.isEmpty }.map { "\n" + $0.table() }.joined()
    }

    private static func counted(_ name: String, _ values: [JSON]) -> Listing.Field {
        Listing.Field(name: name, json: .array(values), text: "\(values.count)", isNumber: true)
    }
}
