// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Which requests are traced, and where their spans are sent.
public struct TelemetrySettings: Sendable, Equatable {
    /// How spans name the user behind a request.
    public enum UserID: String, Sendable, CaseIterable {
        case plain
        case hashed
        case off
    }

    /// The protocol between server and collector.
    public enum OTLPProtocol: String, Sendable, CaseIterable {
        case grpc
        case http = "http/protobuf"
    }

    /// The address of a collector.
    public struct Endpoint: Sendable, Equatable {
        var isSecure: Bool
        var host: String
        var port: Int
        /// The path of the URL; empty for none.
        var path: String

        /// Parses a URL such as `http://collector:4318`.
        init?(_ text: String) {
            guard let colon = text.firstRange(of: "://") else { return nil }
            switch text[..<colon.lowerBound].lowercased() {
            case "http": isSecure = false
            case "https": isSecure = true
            default: return nil
            }
            let rest = text[colon.upperBound...].unicodeScalars
            let refused = "@?#\\".unicodeScalars
            guard !rest.contains(where: { $0.properties.isWhitespace || refused.contains($0) })
            else { return nil }
            let slash = rest.firstIndex(of: "/") ?? rest.endIndex
            let address = String(rest[..<slash])
            let standard = isSecure ? 443 : 80
            guard let parsed = HostPort(address) ?? HostPort("\(address):\(standard)"),
                !parsed.host.contains("[")
            else { return nil }
            host = parsed.host
            port = Int(parsed.port)
            path = String(rest[slash...])
        }

        /// Parses a gRPC target without a URL scheme: `host`, `host:port` or `dns:///host:port`.
        init?(target: String, isSecure: Bool) {
            let address = target.hasPrefix("dns:///") ? target.dropFirst(7) : target[...]
            // gRPC's default port is that of HTTPS, also for plaintext.
            guard let parsed = Endpoint("https://\(address)"), parsed.path.isEmpty else {
                return nil
            }
            self = parsed
            self.isSecure = isSecure
        }

        /// The URL.
        var text: String {
            "\(isSecure ? "https" : "http")://\(HostPort.text(host, port))\(path)"
        }
    }

    /// The collector; `nil` for none.
    public var endpoint: Endpoint?
    public var `protocol` = OTLPProtocol.http
    /// The path of a file with headers for the collector; empty for none.
    public var headersFile = ""
    /// The path of the collector's authorities; empty for those of the system.
    public var authorities = ""
    /// The share of requests that are traced, of those on which no caller has decided.
    public var ratio = 0.01
    public var userID = UserID.hashed
    /// The variables of OpenTelemetry.
    public var variables = OpenTelemetryVariables()

    /// The defaults.
    public init() {}
}
