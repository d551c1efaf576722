// SPDX-License-Identifier: Apache-2.0

extension Fault {
    /// The fault for work that a stopping server refuses or gives up.
    package static let stopping = Fault(.shuttingDown, "the server is stopping")
}
