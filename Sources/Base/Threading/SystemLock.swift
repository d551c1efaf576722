// SPDX-License-Identifier: Apache-2.0

package import Sharing
internal import Synchronization

/// The lock of a server's ``Sharing/Shared`` values.
package final class SystemLock: Lock {
    private let mutex = Mutex(())

    package static func make() -> (any Lock)? { SystemLock() }

    package func whileHeld(_ body: () -> Void) { mutex.withLock { _ in body() } }
}
