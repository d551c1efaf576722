// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import HostCore
internal import Logging
internal import Synchronization
public import Telemetry

/// Reloads the settings of a running server, and applies those that can change while it runs.
///
/// Any thread may call.
public final class SettingsReload: Sendable {
    private let loader: SettingsLoader
    private let output: LogOutput
    /// The settings that the server runs with.
    private let running: Mutex<Settings>

    /// Creates a reload for a running server.
    ///
    /// - Parameters:
    ///   - loader: Reads the settings.
    ///   - settings: The settings that the server was started with.
    ///   - output: The output of the server's log, which gets the new level.
    public init(loader: SettingsLoader, settings: Settings, output: LogOutput) {
        self.loader = loader
        self.output = output
        running = Mutex(settings)
    }

    /// Reads the settings, applies what can change, and logs each change.
    ///
    /// Blocks. If any setting is invalid, the old settings stay.
    func perform(on node: Node, logger: Logger) {
        let (loaded, invalid) = loader.read()
        let change = running.withLock { running in
            let change = SettingsChange(from: running, to: loaded.settings)
            if invalid.isEmpty, change.faults.isEmpty { running = change.settings }
            return change
        }
        let faults = invalid.isEmpty ? change.faults : invalid
        guard faults.isEmpty else {
            for fault in faults {
                logger.error(
                    "settings reload failed; keeping the current settings",
                    metadata: fault.logFields.mapValues { .string($0) })
            }
            return
        }
        let (settings, taken, waiting) = (change.settings, change.taken, change.waiting)
        node.apply(settings)
        output.setLevel(settings.log.level)
        logger.notice(
            "settings reloaded",
            metadata: ["changed": .array(taken.map { .string($0) })])
        if !waiting.isEmpty {
            logger.warning(
                "some changed settings require a restart",
                metadata: ["need_restart": .array(waiting.map { .string($0) })])
        }
    }
}
