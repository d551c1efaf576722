// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Crypto
internal import Dispatch
internal import Faults
internal import Logging
internal import Synchronization

/// The files of Casbin that decide on a server.
public struct CasbinSettings: Sendable, Equatable {
    /// The paths; both are empty for a server without such files.
    public var (model, policy) = ("", "")

    /// No files.
    public init() {}

    /// Reads the model and the policy, which blocks.
    func read() throws(Fault) -> [String] {
        [try SettingsFile.read(model), try SettingsFile.read(policy)]
    }

    /// Parses the content of both files.
    func rules(
        in content: [String], topic: String
    ) throws(Fault) -> (rules: [AccessRule], ignoredLines: [Int]) {
        do throws(Fault) {
            return try CasbinPolicy.read(model: content[0], policy: content[1], topic: topic)
        } catch {
            throw Fault(error.code, "\(model) and \(policy): \(error.message)", hint: error.hint)
        }
    }

    func warn(ofIgnored lines: [Int], _ logger: Logger) {
        guard let first = lines.first else { return }
        logger.warning(
            "the policy has deny lines that the model's policy_effect ignores",
            metadata: [
                "policy": "\(policy)", "first_line": "\(first)", "count": "\(lines.count)",
                "hint": "Append && !some(where (p.eft == deny)) to the policy_effect.",
            ])
    }
}

/// Has the rules in Casbin's files decide on a server, and follows their changes.
///
/// Files that cannot be used leave the old rules in place. Any thread may call.
final class CasbinFiles: Sendable {
    private struct State {
        var content: [String]
        /// The error that was logged last.
        var error: String?
    }

    private static let interval = DispatchTimeInterval.seconds(10)

    private let settings: CasbinSettings
    private let topic: String
    private let broker: Broker
    private let logger: Logger
    private let state: Mutex<State>
    private let queue = DispatchQueue(label: "cordwood.casbin")

    /// Reads the files and sets their rules, which blocks.
    ///
    /// - Parameter topic: The topic of `log.v1`.
    init(
        _ settings: CasbinSettings, topic: String, for broker: Broker, logger: Logger
    ) throws(Fault) {
        (self.settings, self.topic) = (settings, topic)
        (self.broker, self.logger) = (broker, logger)
        state = Mutex(State(content: []))
        _ = try readAgain()
        scheduleCheck()
    }

    /// Reads the files now, which blocks.
    func refresh() { queue.sync { check() } }

    private func scheduleCheck() {
        queue.asyncAfter(deadline: .now() + Self.interval) { [weak self] in
            guard let self else { return }
            check()
            scheduleCheck()
        }
    }

    private func check() {
        do throws(Fault) {
            if try readAgain() {
                logger.notice("access rules reloaded", metadata: ["policy": "\(settings.policy)"])
            }
            state.withLock { $0.error = nil }
        } catch {
            guard state.withLock({ $0.error }) != error.message else { return }
            state.withLock { $0.error = error.message }
            logger.error(
                "cannot reload the access rules; keeping the previous rules",
                metadata: ["error": "\(error.message)", "err_code": "\(error.code.text)"])
        }
    }

    /// Sets the rules if the content of the files has changed; returns whether it has.
    private func readAgain() throws(Fault) -> Bool {
        let content = try settings.read()
        let known = state.withLock { $0.content }
        guard !content.elementsEqual(known, by: { $0.isIdentical(to: $1) }) else { return false }
        let (rules, ignoredLines) = try settings.rules(in: content, topic: topic)
        settings.warn(ofIgnored: ignoredLines, logger)
        // The byte marks where the first file ends.
        let hash = SHA256.hash(data: Array(content.joined(separator: "\0").utf8))
        try broker.setRules(rules, from: settings.policy, hash: Array(hash))
        state.withLock { $0.content = content }
        return true
    }
}
