// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import ArgumentParser
internal import Commands
internal import Faults
internal import KafkaProtocol

/// `cordwood reference`: prints the generated pages of `docs/reference`.
struct ReferenceCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "reference", abstract: "Print a reference page.",
        usage: "cordwood reference cli|errors|kafka|metrics|openapi",
        discussion: examples(
            "cordwood reference cli > cli.md", "cordwood reference errors > errors.md"),
        shouldDisplay: false)

    /// The generated pages.
    enum Page: String, Sendable, CaseIterable, ExpressibleByArgument {
        case cli
        case errors
        case kafka
        case metrics
        case openapi
    }

    @Argument(help: "cli, errors, kafka, metrics or openapi.")
    var page: Page

    func perform(in session: Session) async throws {
        switch page {
        case .cli: try await session.output.write(CommandReference.markdown())
        case .errors: try await session.output.write(ErrorReference.markdown())
        case .kafka: try await session.output.write(KafkaReference.markdown())
        case .metrics: try await session.output.write(AdminReference.metrics())
        case .openapi: try await session.output.write(AdminReference.openAPI())
        }
    }
}

/// The page `docs/reference/cli.md`, generated from the commands' help.
enum CommandReference {
    /// The width of the help texts, in columns.
    private static let columns = 88

    private static let times = """
        ## Times

        A position such as `--from @TIME`, the input field `%d` and the JSON field `timestamp` take
        a time such as `2026-01-31T10:00Z`, or a number since 1970. A number of 9 to 11 digits counts
        seconds and may have decimals, 15 to 17 digits count microseconds, and longer numbers
        nanoseconds. All other numbers count milliseconds. The input field `%T` takes seconds or
        milliseconds. Fields whose names end in `_ms` always count milliseconds.
        """

    static func markdown() -> String {
        var page = """
            <!-- Written by scripts/generate-docs from the commands' own help. -->
            # The command line

            Data is written to standard output, and messages to standard error. Colours and
            progress are shown only on terminals; `NO_COLOR` disables colours.

            ## Exit status

            | status | meaning |
            | --- | --- |

            """
        for status in ProgramStatus.allCases {
            page += "| \(status.rawValue) | \(status.summary) |\n"
        }
        page += """

            An error is reported with its message and its [code](errors.md). The lines `why:` and
            `try:` follow only if a reason or a remedy is known for this occurrence. A closed pipe, as
            in `cordwood consume logs | head`, is not an error, and neither is Ctrl-C with
            `consume --follow`.

            \(times)

            ## Environment variables

            | variable | meaning |
            | --- | --- |
            | `CORDWOOD_SERVER` | the server address for client commands |
            | `CORDWOOD_CLIENT_CA`, `CORDWOOD_CLIENT_CERT`, `CORDWOOD_CLIENT_KEY` | the TLS files \
            for client commands |
            | `CORDWOOD_CLIENT_USER` | the user that these commands authenticate as |
            | `CORDWOOD_CLIENT_PASSWORD_FILE` | a file with the password of that user |
            | `CORDWOOD_CLIENT_PASSWORD` | the password itself, if no file is specified |
            | `CORDWOOD_CONTEXT` | the context in `client.yaml` |
            | `CORDWOOD_CONFIG` | the configuration file of `serve` and `config` |
            | `CORDWOOD_…` | any [setting](settings.md) of a server, such as `CORDWOOD_DATA_DIR` |
            | `XDG_CONFIG_HOME` | the directory of `cordwood/client.yaml`; `~/.config` by default |
            | `NO_COLOR` | disables colours |

            \(clientFile)

            ## Record delimiters

            `produce` splits its input at each newline, or at `--delimiter`, and stores each
            part unchanged as a record value; `consume` prints each value and a
            newline. With `--file`, if the file does not end in a newline, its
            last record carries a header named `\(RecordPrinter.unterminatedHeader)`, after which
            `consume` prints no newline. Without `--file`, an unterminated last line is treated as
            complete. Files produced to one partition are consumed as `cat` would print them.

            ## Automatic topic creation

            On a local server, `produce` creates a missing topic and reports that. On a remote
            server, where the name is more likely a typo, it fails and suggests `--create`.
            `--create` and `--no-create` override this default.

            ## JSON

            With `-o json` a command prints one JSON value, with `-o jsonl` one object per line.
            Field names are stable. Record keys and values are in `key` and `value` if they are
            valid UTF-8, and in `key_base64` and `value_base64` otherwise.

            """
        return page + commandSections()
    }

    /// The options that commands share, then the help of each command without them.
    private static func commandSections() -> String {
        let groups = [
            SharedOptions("Connection options", ClientOptions.self, columns: columns),
            SharedOptions("Server options", SettingOptions.self, columns: columns),
        ]
        var page =
            "\n## Shared options\n\nEvery command takes `-h`, `--help` and `--version`, which prints the version of the program and takes no value.\n"
        for group in groups { page += group.markdown }
        for (path, command) in commands() {
            var help = CordwoodCommand.helpMessage(for: command, columns: columns)
            for group in groups { help = group.abbreviated(in: help) }
            help = SharedOptions.removingStandardOptions(from: help)
            page += "\n## `\(path)`\n\n```text\n\(help)\n```\n"
        }
        return page
    }

    private static let clientFile = """
        ## `client.yaml`

        Client commands read `~/.config/cordwood/client.yaml` if it exists.
        [Security](../guides/security.md#the-cordwood-command) shows an example.

        | key | option | variable |
        | --- | --- | --- |
        | `server`, a string or a list | `--server` | `CORDWOOD_SERVER` |
        | `tls.ca` | `--tls-ca` | `CORDWOOD_CLIENT_CA` |
        | `tls.cert` | `--tls-cert` | `CORDWOOD_CLIENT_CERT` |
        | `tls.key` | `--tls-key` | `CORDWOOD_CLIENT_KEY` |
        | `auth.user` | `--auth-user` | `CORDWOOD_CLIENT_USER` |
        | `auth.password_file` | `--auth-password-file` | `CORDWOOD_CLIENT_PASSWORD_FILE` |
        | `auth.token_file` | `--auth-token-file` | `CORDWOOD_CLIENT_TOKEN_FILE` |
        | `auth.issuer`, `auth.issuer_ca`, `auth.client_id`, `auth.client_secret_file`, `auth.scope`, `auth.audience`, `auth.flow` | those of `cordwood login` | |

        Options override variables, which override the file. A certificate and its key are
        always taken from the same source. The file's user or token is ignored if an option or a variable
        specifies a certificate. Paths are relative to the file.

        For several clusters, put these keys below `contexts.NAME`. `cordwood context use NAME`,
        `CORDWOOD_CONTEXT` or `--context` selects a context; it inherits nothing from the top level,
        which is the context `default`.

        ```yaml
        contexts:
          production:
            server: db1.example.org:8400
            tls: {ca: production/ca.pem}
        ```
        """

    /// All commands that the help shows, each after its parent.
    static func commands() -> [(path: String, command: any ParsableCommand.Type)] {
        func walk(
            _ command: any ParsableCommand.Type, _ parent: String
        ) -> [(path: String, command: any ParsableCommand.Type)] {
            guard command.configuration.shouldDisplay else { return [] }
            let path = parent.isEmpty ? command.name : "\(parent) \(command.name)"
            return [(path, command)]
                + command.configuration.subcommands.flatMap { walk($0, path) }
        }
        return walk(CordwoodCommand.self, "")
    }
}

/// The page `docs/reference/errors.md`, generated from the error codes.
enum ErrorReference {
    private static let groups = [
        (1, "Request errors"), (2, "Storage errors"), (3, "Server errors"),
        (4, "Configuration errors"),
        (5, "Connection errors"), (6, "Command-line errors"),
    ]

    static func markdown() -> String {
        var page = """
            <!-- Written by scripts/generate-docs from Sources/Base/Faults. -->
            # Errors

            Error codes are stable and never reused. The server, client, command line and logs
            use the same codes. `cordwood errors explain CODE` prints an entry of this page. The
            exit status applies to the `cordwood` command. An entry lists the usual causes of its
            code; the message of an error states the actual one.

            """
        for (group, title) in groups {
            page += "\n## \(group)xxx: \(title)\n"
            for code in ErrorCode.allCases where code.rawValue / 1000 == group {
                page += """

                    ### \(code.text)

                    \(code.summary)

                    - Usual cause: \(code.cause)
                    - Try: \(code.remedy)
                    - The same request can succeed later: \(code.isRetryable ? "yes" : "no")
                    - Exit status: \(ProgramStatus(code).rawValue)

                    """
            }
        }
        return page
    }
}

/// The page `docs/reference/kafka.md`, generated from the supported API keys.
enum KafkaReference {
    static func markdown() -> String {
        var page = """
            <!-- Written by scripts/generate-docs from KafkaProtocol/Definitions. -->
            # Supported Kafka API versions

            ApiVersions returns this list, and clients choose the newest version that both sides
            support. As in Kafka, any other request closes the connection; the server logs it. See
            [Kafka clients](../guides/kafka-clients.md) for supported and unsupported features.

            Produce is advertised from version 0, because older clients otherwise disable
            compression, but requires version 3 or later.

            | key | request | versions |
            | ---: | --- | --- |

            """
        for key in ApiKey.allCases.sorted(by: { $0.rawValue < $1.rawValue }) {
            let versions = key.versions
            let range =
                versions.count == 1
                ? "\(versions.lowerBound)" : "\(versions.lowerBound) to \(versions.upperBound)"
            page += "| \(key.rawValue) | \(key.name) | \(range) |\n"
        }
        return page
    }
}
