// SPDX-License-Identifier: Apache-2.0

package import Faults
package import MirrorCore

/// The connections to the brokers of one source.
package protocol SourceLink: Sendable {
    /// Sends a request, and calls back once, on any thread and within a limited time.
    ///
    /// A fetch that waits for records delays no other request. The faults name the broker:
    /// ``Faults/ErrorCode/unsupportedFormat`` if it has none of the versions, and
    /// ``Faults/ErrorCode/batchTooLarge`` for a response above the limit.
    func send(
        _ request: SourceRequest,
        then completion: @escaping @Sendable (Result<SourceResponse, Fault>) -> Void)

    /// Closes the connections, and fails all requests.
    func close() async
}
