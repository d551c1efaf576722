// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// Checks the schema registry: an id keeps its schema, also after lost servers, and no event is lost.
final class SchemaLedger {
    private let timeline: Timeline
    /// Every id that was ever committed.
    private var schemas: [Int32: StoredSchema] = [:]
    private var committed: [SchemaChange] = []

    init(_ timeline: Timeline) { self.timeline = timeline }

    /// Takes an accepted event, or `nil` if committed ones were lost.
    func note(_ event: ClusterEvent?, from before: RegistryState, to after: RegistryState) {
        guard case .schema(let change)? = event else { return }
        committed.append(change)
        for entry in after.entries where before.entry(entry.id) == nil {
            guard schemas.updateValue(entry.schema, forKey: entry.id) == nil else {
                return timeline.fail("schema id \(entry.id) is given twice")
            }
        }
        for entry in after.entries {
            let isWhole = entry.schema.references.allSatisfy {
                after.subject($0.subject).version($0.version)?.id == $0.id
            }
            guard isWhole, schemas[entry.id] == entry.schema,
                after.entry(guid: entry.schema.guid)?.id == entry.id
            else {
                return timeline.fail(
                    "schema \(entry.id) has changed, lost a reference, or has two ids")
            }
        }
    }

    func noteAcknowledgement(of change: SchemaChange) {
        // A standalone server stores a registration with its id, and no revisions.
        let isCommitted = committed.contains {
            $0.subject == change.subject && Self.isAlike($0.action, change.action)
        }
        if !isCommitted {
            timeline.fail(
                "a change of subject '\(change.subject)' is acknowledged, and not committed")
        }
    }

    private static func isAlike(_ one: SchemaChange.Action, _ other: SchemaChange.Action) -> Bool {
        guard case .register(let version, _, let schema, _) = one,
            case .register(version, _, schema, _) = other
        else { return one == other }
        return true
    }
}
