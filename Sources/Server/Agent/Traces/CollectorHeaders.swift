// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// The headers that a collector asks for, such as a token.
struct CollectorHeaders: Sendable {
    private(set) var values: [OpenTelemetryVariables.Pair]

    /// The headers of a request: these, and a User-Agent unless they have one.
    var ofRequest: [(name: String, value: String)] {
        let headers = values.map { (name: $0.name.lowercased(), value: $0.value) }
        return headers.contains { $0.name == "user-agent" }
            ? headers : headers + [(name: "user-agent", value: Release.userAgent)]
    }

    /// Reads the headers from the file of the settings, or from the environment; blocks.
    init(_ settings: TelemetrySettings) throws(Fault) {
        values = settings.variables.headers
        guard !settings.headersFile.isEmpty else { return }
        let file = SecretFile(
            path: settings.headersFile, key: "telemetry.otlp.headers.file",
            hint: "Write one header per line, such as `authorization: Bearer TOKEN`.")
        values = []
        let lines = try file.readText().split(omittingEmptySubsequences: false) {
            $0 == "\n" || $0 == "\r\n" || $0 == "\r"
        }
        for (number, line) in lines.enumerated() {
            let text = String(trimming: line.utf8)
            if text.isEmpty || text.utf8.first == UInt8(ascii: "#") { continue }
            guard let header = OpenTelemetryVariables.Pair(text.utf8, separator: ":"),
                header.isValidHeader
            else {
                throw file.refusal("line \(number + 1) is not a valid header")
            }
            values.append(header)
        }
    }
}
