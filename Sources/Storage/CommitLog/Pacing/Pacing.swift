// SPDX-License-Identifier: Apache-2.0

package import Records

/// The interface through which background work on a log gives way to producers.
///
/// Both methods may block, so the caller must hold no lock that another thread needs.
package protocol Pacing {
    /// The bytes that the next step may read from the disk, or write to it.
    var stepSize: Int { get }

    /// Runs one operation on the disk, and then leaves the disk to producers for a while.
    func step<Value, Failure>(_ operation: () throws(Failure) -> Value) throws(Failure) -> Value

    /// Runs work that decompresses a batch to at most `sizeMax` bytes.
    ///
    /// If the batch exceeds that size, the work may run again once memory is free for a larger one.
    func openBatch<Value>(_ work: (_ sizeMax: Int) throws(BatchError) -> Value) throws(BatchError)
        -> Value
}

/// The pacing of work that runs at full speed: at a start, in a tool, or in the simulator.
package struct NoPacing: Pacing {
    /// The size of a step at full speed, which bounds the unsynced bytes of a file.
    package static let stepSize = 8 << 20

    package init() {}

    package var stepSize: Int { Self.stepSize }

    package func step<Value, Failure>(_ operation: () throws(Failure) -> Value) throws(Failure)
        -> Value
    {
        try operation()
    }

    package func openBatch<Value>(_ work: (_ sizeMax: Int) throws(BatchError) -> Value)
        throws(BatchError) -> Value
    {
        try work(RecordBatch.openedSizeMax)
    }
}
