// SPDX-License-Identifier: Apache-2.0

package import BrokerRuntime
package import Faults
package import MirrorCore
internal import Threading

extension Broker {
    /// Runs an operator's command on the mirrors' thread; a cancelled caller does not end it.
    package func operateMirrors<Value: Sendable>(
        _ command:
            @escaping @Sendable (MirrorCommands, @escaping (Result<Value, Fault>) -> Void) -> Void
    ) async throws(Fault) -> Value {
        guard let service = mirrors as? MirrorService else {
            throw Fault(.invalidArgument, "this broker was opened without mirrors")
        }
        return try await service.thread.request { command($0.node.commands, $1) }
    }
}
