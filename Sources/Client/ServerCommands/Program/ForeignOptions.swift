// SPDX-License-Identifier: Apache-2.0

/// The options of Kafka's scripts, rpk and kcat, with their equivalents.
enum ForeignOptions {
    /// Options with one equivalent.
    struct Row {
        var names: [String]
        /// The commands without `cordwood`; empty for every command that connects to a server.
        var commands: [String]
        var advice: String

        init(_ names: [String], in commands: [String], _ advice: String) {
            self.names = names
            self.commands = commands
            self.advice = advice
        }
    }

    private static let readers = ["consume", "group consume"]

    /// The rows, of which the first that matches applies.
    static let table = [
        Row(
            ["--from-beginning"], in: ["consume"],
            "omit it, since --from start is the default; --follow waits for new records"),
        Row(["--from-beginning"], in: ["group consume"], "use --from start"),
        Row(["--offset"], in: readers, "use --from"),
        Row(["--max-messages", "--num", "-c"], in: readers, "use --count"),
        Row(["--group", "-g", "-G"], in: ["consume"], "use cordwood group consume GROUP TOPIC"),
        Row(
            ["--include", "--whitelist", "--regex", "-r"], in: readers,
            "use cordwood group consume GROUP --pattern REGEX"),
        Row(
            ["--isolation-level", "--read-committed"], in: readers,
            "use --isolation committed or --isolation uncommitted"),
        Row(
            ["--property", "--formatter", "--formatter-property"], in: readers,
            "use --format '%k\\t%v\\n', or -o jsonl"),
        Row(["--use-schema-registry"], in: readers, "use --decode"),
        Row(
            ["--timeout-ms", "--exit", "-e"], in: ["consume"],
            "omit it, since consume stops at the end unless it has --follow"),
        Row(["--partitions"], in: ["consume"], "use --partition"),
        Row(
            ["--property", "--reader-property", "--key-separator", "-K"], in: ["produce"],
            "use --format '%k:%v\\n' for lines with keys"),
        Row(["--compression-codec", "-z"], in: ["produce"], "use --compression"),
        Row(["--allow-auto-topic-creation"], in: ["produce"], "use --create"),
        Row(["--schema-id"], in: ["produce"], "use --schema SUBJECT"),
        Row(
            ["--acks", "--request-required-acks", "--sync"], in: ["produce"],
            "omit it, since produce always waits for a majority of the replicas"),
        Row(
            ["--topic", "-t"],
            in: [
                "produce", "consume", "group consume", "topic create", "topic describe",
                "topic config", "topic delete", "topic trim", "topic add-partitions",
            ], "name the topic without an option"),
        Row(
            ["--group", "-g"],
            in: [
                "group describe", "group lag", "group consume", "group reset", "group delete",
                "group config",
            ], "name the group without an option"),
        Row(["--replication-factor", "-r"], in: ["topic create"], "use --replicas"),
        Row(
            ["--config", "--topic-config", "-c", "--add-config"],
            in: ["topic create", "topic config", "group config"], "use --set NAME=VALUE"),
        Row(
            ["--delete-config", "--delete"], in: ["topic config", "group config"],
            "use --reset NAME"),
        Row(
            ["--partitions", "--num", "-n"], in: ["topic add-partitions"],
            "use --total, with the number of partitions afterwards"),
        Row(["--offset"], in: ["topic trim"], "use --before"),
        Row(["--regex", "-r"], in: ["topic delete"], "use --pattern REGEX"),
        Row(["--list"], in: ["topic"], "use cordwood topic list"),
        Row(["--create"], in: ["topic"], "use cordwood topic create TOPIC"),
        Row(["--describe"], in: ["topic"], "use cordwood topic describe TOPIC"),
        Row(["--delete"], in: ["topic"], "use cordwood topic delete TOPIC"),
        Row(
            ["--alter"], in: ["topic"],
            "use cordwood topic add-partitions, or cordwood topic config"),
        Row(
            ["--under-replicated-partitions", "--unavailable-partitions"],
            in: ["topic", "topic list", "topic describe"], "use cordwood cluster status"),
        Row(["--list"], in: ["group"], "use cordwood group list"),
        Row(["--describe"], in: ["group"], "use cordwood group describe GROUP"),
        Row(["--delete", "--delete-offsets"], in: ["group"], "use cordwood group delete GROUP"),
        Row(["--reset-offsets"], in: ["group"], "use cordwood group reset GROUP --to POSITION"),
        Row(
            ["--all-groups"], in: ["group", "group describe", "group lag"],
            "use cordwood group lag --all"),
        Row(["--to-earliest"], in: ["group reset"], "use --to start"),
        Row(["--to-latest"], in: ["group reset"], "use --to end"),
        Row(["--to-offset"], in: ["group reset"], "use --to OFFSET"),
        Row(["--to-datetime"], in: ["group reset"], "use --to @2026-01-31T10:00Z"),
        Row(["--by-duration"], in: ["group reset"], "use --to @-15m"),
        Row(["--shift-by"], in: ["group reset"], "use --shift"),
        Row(["--topics"], in: ["group reset"], "use --topic for each topic"),
        Row(
            ["--all-topics"], in: ["group reset"],
            "omit it, since all topics of the group are the default"),
        Row(["--execute"], in: ["group reset"], "use --yes; --dry-run only shows the change"),
        Row(
            ["--add", "--allow-principal", "--deny-principal", "--operation"],
            in: ["acl", "acl allow", "acl deny"],
            "use cordwood acl allow or deny, as in cordwood acl allow alice read --topic orders"),
        Row(["--allow-host", "--deny-host"], in: ["acl allow", "acl deny"], "use --from"),
        Row(["--list"], in: ["acl"], "use cordwood acl list"),
        Row(["--remove"], in: ["acl"], "use cordwood acl remove PRINCIPAL"),
        Row(["--password"], in: ["user add", "user passwd"], "use --password-file, or a pipe"),
        Row(["--schema"], in: ["schema add", "schema check"], "name the file after the subject"),
        Row(
            ["--schema-version"], in: ["schema show", "schema check", "schema delete"],
            "write SUBJECT:VERSION"),
        Row(["--override"], in: ["serve", "dev"], "use --set KEY=VALUE"),
        Row(["--kafka-addr"], in: ["serve", "dev"], "use --kafka"),
        Row(
            ["--advertise-kafka-addr"], in: ["serve", "dev"],
            "use --set listen.kafka.advertise=HOST:PORT"),
        Row(["--seeds"], in: ["serve"], "use --join"),
        Row(["--memory"], in: ["serve", "dev"], "use --set memory.limit=SIZE"),
        Row(["--nodes"], in: ["dev"], "use --servers"),
        Row(
            [
                "--bootstrap-server", "--bootstrap-servers", "--broker-list", "--brokers",
                "--zookeeper", "-b",
            ], in: [], "use --server, with the gRPC port, which is 8400 by default"),
        Row(
            ["--command-config", "--consumer.config", "--producer.config", "-X"], in: [],
            "use the connection options in --help, or client.yaml"),
        Row(["--profile"], in: [], "use --context"),
        Row(["--user"], in: [], "use --auth-user"),
        Row(
            ["--password", "--sasl-mechanism"], in: [], "use --auth-user and --auth-password-file"),
        Row(
            ["--tls-enabled", "--tls-truststore"], in: [],
            "use --tls-ca, or prefix the address in --server with https://"),
    ]

    /// Returns a line for each foreign option among the arguments of a command.
    ///
    /// - Parameters:
    ///   - arguments: The arguments after the command.
    ///   - path: The words of the command, beginning with `cordwood`.
    ///   - help: The help of the command, which lists its own options.
    static func equivalents(in arguments: [String], of path: [String], help: String) -> [String] {
        let command = path.dropFirst().joined(separator: " ")
        let own = options(inHelp: help)
        let rows = table.filter {
            $0.commands.isEmpty ? own.contains("--server") : $0.commands.contains(command)
        }
        let options = arguments.prefix { $0 != "--" }.map { String($0.prefix { $0 != "=" }) }
        let lines = options.filter { !own.contains($0) }.compactMap { option in
            rows.first { $0.names.contains(option) }.map { "\(option): \($0.advice)" }
        }
        return lines + (command == "consume" ? position(afterOutputIn: arguments) : [])
    }

    /// The options that a help text defines, in lines such as `  -o, --output <format>`.
    static func options(inHelp help: String) -> Set<String> {
        let lines = help.split(separator: "\n").filter { $0.hasPrefix("  -") }
        let words = lines.flatMap { line in
            line.split { " ,/".contains($0) }.prefix { $0.hasPrefix("-") }
        }
        return Set(words.map(String.init))
    }

    /// The line for a `-o` that names an offset, as in rpk and kcat, instead of an output format.
    private static func position(afterOutputIn arguments: [String]) -> [String] {
        let words = [
            "start": "start", "beginning": "start", "oldest": "start", "end": "end",
            "newest": "end",
        ]
        return zip(arguments, arguments.dropFirst()).compactMap { option, value in
            guard option == "-o", let position = words[value] ?? Int64(value).map({ "\($0)" })
            else {
                return nil
            }
            return "-o \(value): use --from \(position)"
        }
    }
}
