// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
public import Commands
internal import Faults
internal import Foundation
internal import Glibc

/// The command-line program.
public enum Program {
    /// Runs the arguments of the process, and exits.
    public static func main() async -> Never {
        let session = Session.process()
        // Writes to a closed pipe then return an error, which does not count as a failure.
        signal(SIGPIPE, SIG_IGN)
        let arguments = Array(ProcessInfo.processInfo.arguments.dropFirst())
        Foundation.exit(await run(arguments, in: session).rawValue)
    }

    /// Runs arguments, without the program's name.
    public static func run(_ arguments: [String], in session: Session) async -> ProgramStatus {
        let command: any ParsableCommand
        do {
            command = try CordwoodCommand.parseAsRoot(arguments)
        } catch {
            return await refuse(error, arguments, session)
        }
        guard let verb = command as? any Verb else {
            // A group of commands without a verb shows its help.
            return await show(help(for: arguments, session), session)
        }
        if type(of: verb).handlesSignals || !session.isProcess {
            return await perform(verb, arguments, session)
        }
        return await Interruption.cancelling { await perform(verb, arguments, session) }
    }

    /// Runs a verb, and reports its error.
    static func perform(_ verb: any Verb, _ arguments: [String], _ session: Session) async
        -> ProgramStatus
    {
        let failure: any Error
        do {
            try verb.check()
            try await verb.perform(in: session)
            session.console.endProgress()
            return .success
        } catch {
            failure = error
        }
        session.console.endProgress()
        switch failure {
        case is Output.ReaderIsGone: return .success
        case let outcome as Outcome: return outcome.status
        // Errors after the cancellation are consequences of it.
        case _ where Task.isCancelled: return .interrupted
        default:
            var report = ErrorReport(failure)
            guard report.status != .interrupted else { return .interrupted }
            if (failure as? Fault)?.code == .invalidUsage, report.remedy == nil {
                report.remedy =
                    UsageError.resolve(arguments).path.joined(separator: " ") + " --help"
            }
            session.console.write(report.text(isColoured: session.console.isColoured))
            return report.status
        }
    }

    /// Handles arguments that did not parse: prints the requested help, or the error.
    private static func refuse(
        _ error: any Error, _ arguments: [String], _ session: Session
    ) async -> ProgramStatus {
        guard let report = UsageError.report(error, arguments: arguments) else {
            let text = CordwoodCommand.fullMessage(for: error, columns: session.helpWidth)
            return await show(text + "\n", session)
        }
        session.console.write(report.text(isColoured: session.console.isColoured))
        return report.status
    }

    private static func help(for arguments: [String], _ session: Session) -> String {
        let command = UsageError.resolve(arguments).command
        return CordwoodCommand.helpMessage(for: command, columns: session.helpWidth) + "\n"
    }

    private static func show(_ text: String, _ session: Session) async -> ProgramStatus {
        // Ignore errors: the reader may close the output before the end of the help.
        try? await session.output.write(text)
        return .success
    }
}
