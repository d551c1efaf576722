// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser

/// The output formats for data.
package enum OutputFormat: String, Sendable, CaseIterable, ExpressibleByArgument {
    /// Aligned columns, for people.
    case table
    /// One JSON value.
    case json
    /// One JSON object per line.
    case jsonl
}

/// The option `-o` of the commands that print data.
package struct OutputOptions: ParsableArguments {
    @Option(
        name: [.customShort("o"), .customLong("output")],
        help: ArgumentHelp("Output format.", valueName: "format"))
    package var format = OutputFormat.table

    package init() {}
}
