// SPDX-License-Identifier: Apache-2.0

public import CordwoodClient
internal import Foundation
internal import Glibc

/// The environment of a verb: its inputs, outputs and clock.
public struct Session: Sendable {
    /// The output for data.
    public var output: Output
    /// The output for messages to people.
    public var console: Console
    /// Standard input, or a replacement.
    public var input: Input
    /// The environment variables.
    public var environment: [String: String]
    /// Returns the current time.
    public var now: @Sendable () -> Timestamp
    /// The start time of the program.
    public var began = ContinuousClock.now
    /// Whether the session belongs to the process, and therefore handles signals.
    public var isProcess = false

    /// Creates a session.
    public init(
        output: Output, console: Console, input: Input, environment: [String: String] = [:],
        now: @escaping @Sendable () -> Timestamp = Session.clock
    ) {
        self.output = output
        self.console = console
        self.input = input
        self.environment = environment
        self.now = now
    }

    /// The session of this process.
    package static func process() -> Session {
        let environment = ProcessInfo.processInfo.environment
        var session = Session(
            output: .descriptor(STDOUT_FILENO), console: .standardError(environment: environment),
            input: .descriptor(STDIN_FILENO, name: "the standard input"), environment: environment)
        session.isProcess = true
        return session
    }

    /// The system's clock.
    public static let clock: @Sendable () -> Timestamp = {
        Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1000))
    }

    /// An environment variable; `nil` for one that is missing or empty.
    func variable(_ name: String) -> String? {
        environment[name].flatMap { $0.isEmpty ? nil : $0 }
    }

    /// The width of help texts, in columns.
    package var helpWidth: Int { 88 }

    /// Whether the user can answer questions.
    var isInteractive: Bool { input.isTerminal && console.isTerminal }
}
