// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Testing

@testable import Commands
@testable import ServerCommands

@Suite("Commands and options of Kafka and rpk")
struct ForeignWordsTests {
    private func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }

    @Test(
        "a foreign command line is refused with its equivalent",
        arguments: [
            ("topic consume orders", "cordwood consume TOPIC"),
            ("kafka-topics.sh --list", "cordwood topic"),
            ("group seek g --to start", "cordwood group reset GROUP --to POSITION"),
            ("consume orders --from-beginning", "--from-beginning: omit it"),
            ("group consume g orders --from-beginning", "--from-beginning: use --from start"),
            ("consume orders -o beginning", "-o beginning: use --from start"),
            ("topic create t --replication-factor=3", "--replication-factor: use --replicas"),
            ("topic --list", "--list: use cordwood topic list"),
            ("topic list --bootstrap-server host:9092", "--bootstrap-server: use --server"),
            ("user add u --password x", "--password: use --password-file"),
            ("version --brokers host:9092", "cordwood version --help"),
            ("schema show orders-value --version 1", "cordwood schema show orders-value:1"),
            ("schema delete s --version=2 --yes", "cordwood schema delete s:2 --yes"),
            ("schema check --version 2 s s.avsc", "cordwood schema check s:2 s.avsc"),
            ("schema show s --version", "cordwood schema show SUBJECT:VERSION"),
            ("produce orders --schema s --version 2", "Omit --version."),
        ])
    func equivalent(line: String, remedy: String) async {
        let captured = CapturedSession()
        #expect(await Program.run(words(line), in: captured.session) == .usage)
        #expect(captured.console.contains("  try: \(remedy)"), "\(captured.console)")
        #expect(captured.output.isEmpty)
    }

    @Test("all foreign options of a line are named, without a guess by spelling")
    func severalOptions() async {
        let captured = CapturedSession()
        #expect(await captured.run("consume", "--topic", "t", "--max-messages", "1") == .usage)
        #expect(
            captured.console == """
                error: unknown option '--topic'  [CW-6003]
                  why: Usage: cordwood consume TOPIC [options]
                  try: --topic: name the topic without an option
                       --max-messages: use --count

                """)
    }

    @Test(
        "--version without a value prints the version",
        arguments: ["--version", "schema show --version", "serve --config f --version"])
    func version(line: String) async {
        let captured = CapturedSession()
        #expect(await Program.run(words(line), in: captured.session) == .success)
        #expect(captured.output == "\(Version.number)\n")
    }

    @Test("every equivalent command exists, and no foreign command does")
    func commands() {
        for row in ForeignCommands.table {
            let found = UsageError.resolve(words(row.equivalent))
            #expect(found.rest.first?.first?.isLowercase != true, "\(row.equivalent)")
            for name in row.names {
                #expect(!UsageError.resolve(words(name)).rest.isEmpty, "\(name)")
            }
        }
    }

    @Test("every option that a row recommends exists in its commands")
    func options() {
        for row in ForeignOptions.table where !row.advice.contains("cordwood ") {
            let recommended = row.advice.split { " ,;".contains($0) }.filter { $0.hasPrefix("--") }
            for name in row.commands.isEmpty ? ["topic list"] : row.commands {
                let (_, command, rest) = UsageError.resolve(words(name))
                let help = CordwoodCommand.helpMessage(for: command, columns: 80)
                let missing = Set(recommended.map(String.init)).subtracting(
                    ForeignOptions.options(inHelp: help))
                #expect(rest.isEmpty && missing.isEmpty, "\(name): \(missing)")
            }
        }
    }
}
