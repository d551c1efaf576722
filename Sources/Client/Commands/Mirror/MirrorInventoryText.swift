// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import LogAPI

/// Formats the inventory of a mirror's source.
struct MirrorInventoryText {
    var inventory: Cordwood_V1_MirrorInventory

    /// A table with one row for each group.
    var groups: String {
        Listing(
            inventory.groups.map { group in
                [
                    .text("group", Self.name(of: group)), .text("kind", group.kind),
                    .count("partitions", group.positions.count),
                    .text(
                        "offsets",
                        ["behind", "follows"].contains(group.state) ? "imported" : group.state),
                ]
            }
        ).table()
    }

    /// A table with one row for each group and partition.
    var positions: String {
        let rows = inventory.groups.flatMap { group in
            group.positions.map { position -> [Listing.Field] in
                [
                    .text("group", Self.name(of: group)), .text("kind", group.kind),
                    .text("topic", position.topic), .count("partition", Int(position.partition)),
                    .count("source", position.sourceOffset, if: position.hasSourceOffset),
                    .count("here", position.offset, if: position.hasOffset),
                    .text("state", position.state), .flag("active_at_source", group.active),
                ]
            }
        }
        return rows.isEmpty
            ? "no group has offsets in the mirror's topics\n" : Listing(rows).table()
    }

    /// One line for each item, and for each consequence and remedy of a group.
    var notes: String {
        let groups = inventory.groups.flatMap { group in
            group.consequences.map { "warning: \($0)" }
                + (group.remedy.isEmpty ? [] : ["  \(group.remedy)"])
        }
        let items = inventory.items.map {
            $0.consequence.isEmpty
                ? "carried over: \($0.kind) \($0.name)" : "warning: \($0.consequence)"
        }
        return HumanText.lines(groups + items)
    }

    /// The number of entries with a consequence.
    var warningCount: Int {
        inventory.groups.count { !$0.consequences.isEmpty }
            + inventory.items.count { !$0.consequence.isEmpty }
    }

    var json: JSON {
        let items = inventory.items.map { item in
            JSON.row([
                .text("kind", item.kind), .text("name", item.name),
                .flag("carried_over", item.consequence.isEmpty),
                .text("consequence", item.consequence),
            ])
        }
        return .object([
            .init("groups", .array(inventory.groups.map(Self.json))), .init("items", .array(items)),
        ])
    }

    private static func json(of group: Cordwood_V1_MirrorGroup) -> JSON {
        let positions = group.positions.map { position in
            JSON.row([
                .text("topic", position.topic), .count("partition", Int(position.partition)),
                .count("source_offset", position.sourceOffset, if: position.hasSourceOffset),
                .count("offset", position.offset, if: position.hasOffset),
                .text("state", position.state),
            ])
        }
        return .object([
            .init("id", .string(group.id)), .init("kind", .string(group.kind)),
            .init("state", .string(group.state)), .init("active", .bool(group.active)),
            .init("positions", .array(positions)),
            .init("consequences", .texts(group.consequences)),
            .init("remedy", .string(group.remedy)),
        ])
    }

    private static func name(of group: Cordwood_V1_MirrorGroup) -> String {
        group.id.isEmpty ? "\"\"" : group.id
    }
}
