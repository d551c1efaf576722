// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import Records
package import Registry
internal import Schemas

extension SchemaAccess {
    /// Encodes JSON with the latest schema of a subject, and puts the schema's id in front.
    ///
    /// - Parameter message: The name of a Protobuf message; `nil` for the first one.
    package func encode(
        _ json: [UInt8], in subject: String, message: String?
    ) async throws(RegistryError) -> [UInt8] {
        try await read(.latest) { reader throws(RegistryError) in
            let version = try reader.version(.latest, of: subject, includingDeleted: false)
            let stored = reader.state[version.id].schema
            let size = json.count + 8 * stored.text.count
            return try await scope.broker.schemaWorker.run(size: size) { _ throws(RegistryError) in
                let schema = try reader.parse(stored)
                do throws(SchemaError) {
                    let selector = try schema.selector(ofMessage: message)
                    return SchemaTag.id(version.id).bytes
                        + (try schema.encode(json, selector: selector))
                } catch {
                    throw RegistryError(
                        Fault(
                            .invalidArgument,
                            "the JSON does not match version \(version.number) of \(subject): \(error)",
                            hint: "Compare it with the subject's schema."))
                }
            }
        }
    }
}
