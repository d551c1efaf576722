// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import LogAPI
internal import Records

/// Warns once if keys or values without a schema id go into a topic that has a subject for them.
struct SchemaReminder {
    /// The subjects that are requested; others may sort between the prefix and the name.
    private static let listedMax: Int32 = 100

    private let topic: String
    private let client: CordwoodClient
    private let console: Console
    /// The sides whose subject was not looked up yet.
    private var unchecked = SchemaTag.Side.allCases

    init(topic: String, client: CordwoodClient, console: Console) {
        self.topic = topic
        self.client = client
        self.console = console
    }

    /// Takes a side of a record that has no schema id, unless an earlier record was the same.
    mutating func takeRawSide(of record: Record) -> SchemaTag.Side? {
        let index = unchecked.firstIndex {
            ($0 == .key ? record.key : record.value) != nil && FramedData($0, of: record) == nil
        }
        return index.map { unchecked.remove(at: $0) }
    }

    /// Prints the note if the side has a subject.
    ///
    /// A listing needs no right and shows only permitted subjects, so no denial is logged.
    func remind(of side: SchemaTag.Side) async {
        let subject = "\(topic)-\(side.rawValue)"
        var request = Cordwood_V1_ListSubjectsRequest()
        request.after = String(subject.dropLast())
        request.limit = Self.listedMax
        // The note must not fail the command, and a server of an earlier release has no registry.
        guard let listing = try? await client.call(request),
            listing.subjects.contains(where: { $0.name == subject })
        else { return }
        let option = side == .key ? "--key-schema" : "--schema"
        console.say(
            "note: \(topic) has the schema \(subject), but these \(side.rawValue)s are sent as they are, "
                + "which its deserializers cannot read; add \(option) \(subject) to encode them")
    }
}
