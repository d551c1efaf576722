// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import PartitionRuntime
package import Records
internal import Registry
package import Schemas

extension SchemaAccess {
    /// Decodes the keys and values of one response; `nil` for those that name no schema.
    ///
    /// Without any registered schema, a leading zero is taken for chance.
    package func decode(_ items: [FramedData?], times: TimeForm) async -> [DecodedData?] {
        let known = reader.state
        if items.contains(where: { $0.map { known.entry($0.tag) == nil } ?? false }) {
            _ = await scope.broker.control.catchUp(within: .seconds(1))
        }
        let reader = reader
        guard !reader.state.entries.isEmpty, items.contains(where: { $0 != nil }) else { return [] }
        let room = min(Schema.outputSizeMax, scope.broker.memory.responses.limit / 8)
        let size = items.reduce(0) { $0 + ($1?.payload.count ?? 0) } / 8
        // The job reports errors in its result.
        return
            (try? await scope.broker.schemaWorker.run(size: size) { _ in
                Self.decode(items, reader, room: room, times: times)
            }) ?? []
    }

    /// Takes the items schema by schema, so that only one is parsed at a time.
    private static func decode(
        _ items: [FramedData?], _ reader: RegistryReader, room: Int, times: TimeForm
    )
        -> [DecodedData?]
    {
        var (results, room) = (items.map { $0.map { DecodedData(tag: $0.tag) } }, room)
        var seen: Set<SchemaTag> = []
        for case let tag? in items.map({ $0?.tag }) where seen.insert(tag).inserted {
            let schema = Result { () throws(RegistryError) in
                try reader.parse(try reader.entry(tag).schema)
            }
            for case (let index, let item?) in items.enumerated() where item.tag == tag {
                do {
                    let json = try schema.get().decode(item, sizeMax: room, times: times)
                    results[index]?.json = json
                    room -= json.count
                } catch {
                    results[index]?.error = (error as? RegistryError)?.message ?? "\(error)"
                }
            }
        }
        return results
    }
}
