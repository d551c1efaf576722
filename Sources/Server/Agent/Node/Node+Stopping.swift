// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Dispatch

extension Node {
    /// Stops gracefully, after `shutdown.wait` at most.
    func stopWhenDispensable() {
        whenDispensable { [weak self] in self?.stop() }
    }

    /// Keeps serving while the cluster needs this server, for `shutdown.wait` at most.
    ///
    /// - Parameter stop: Begins the stop. It may be called twice.
    func whenDispensable(_ stop: @escaping @Sendable () -> Void) {
        guard stopWait > .zero else { return stop() }
        broker.noteStopRequest()
        // The limit must also hold if the control thread hangs.
        let deadline = DispatchTime.now() + .milliseconds(Int(stopWait.milliseconds) + 1000)
        DispatchQueue(label: "cordwood.wait").asyncAfter(deadline: deadline) { stop() }
        // Unstructured: the caller is a signal's handler, which cannot wait. Any stop ends the task.
        Task { [broker, stopWait] in
            await broker.waitUntilDispensable(atMost: stopWait)
            stop()
        }
    }
}
