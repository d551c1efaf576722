// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import PartitionRuntime
internal import Registry
internal import Schemas

/// Does all parsing of schemas for a server, one job at a time, which bounds its CPU time and memory.
actor SchemaWorker {
    /// The memory of a parsed schema, as a multiple of its text.
    static let growth = 32

    private let memory: ServerMemory
    private var planner = RegistryPlanner()

    init(_ memory: ServerMemory) { self.memory = memory }

    /// Runs a job whose input has a number of bytes; responses leave room for it meanwhile.
    func run<Value: Sendable>(
        size: Int, _ job: @Sendable (inout RegistryPlanner) throws(RegistryError) -> Value
    ) throws(RegistryError) -> Value {
        let reservation = Reservation(
            counting: Self.growth * min(size, Schema.textSizeMax), in: memory.responses)
        defer { withExtendedLifetime(reservation) {} }
        return try job(&planner)
    }
}
