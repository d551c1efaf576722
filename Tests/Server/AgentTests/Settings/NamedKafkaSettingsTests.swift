// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Encryption
import Faults
import Sasl
import Testing

@testable import Agent

@Suite("The settings of named Kafka listeners")
struct NamedKafkaSettingsTests {
    private static let prefix = "listen.kafka.named.out"

    /// A loader with the listener `out`, whose keys begin with a dot here.
    private func loader(_ values: [String: String] = [:]) -> SettingsLoader {
        var flags = ["\(Self.prefix).address": "127.0.0.1:9094"]
        for (key, value) in values { flags[key.hasPrefix(".") ? Self.prefix + key : key] = value }
        return SettingsLoader(flags: flags)
    }

    private func settings(_ values: [String: String] = [:]) throws -> Settings {
        try loader(values).load().settings
    }

    @Test("a listener is like the default Kafka port unless it says otherwise")
    func inheritance() throws {
        var values = [
            "tls.cert": "c", "tls.key": "k", "tls.ca": "a", "tls.kafka.client_auth": "optional",
            "kafka.sasl.mechanisms": "PLAIN", ".advertise": "out.example:1",
        ]
        let like = try settings(values)
        #expect(like.namedKafkaPorts.map(\.saslMechanisms) == [[.plain]])
        #expect(like.tlsOptions.namedKafkaClients == [.optional])
        #expect(like.tlsOptions.advertisedHosts == ["out.example"])
        values[".sasl.mechanisms"] = "none"
        values[".tls.client_auth"] = "required"
        let own = try #require(try settings(values).namedKafkaPorts.first)
        #expect(own.saslMechanisms.isEmpty && own.requiresAuthentication)
        values[".tls.mode"] = "optional"
        let lenient = try settings(values)
        #expect(lenient.namedKafkaPorts.map(\.requiresAuthentication) == [false])
        #expect(try Addresses(resolving: lenient).plaintext(lenient.tls) == .optional)
    }

    @Test("the rules of the default port hold, and mistakes are refused")
    func refusals() {
        let cases: [(values: [String: String], text: String)] = [
            ([".address": ":9094"], "must be a loopback address"),
            ([".advertise": "0.0.0.0:9094"], "specific, reachable address"),
            ([".advertise": String(repeating: "a", count: 300) + ":1"], "cannot be"),
            ([".tls.mode": "required"], "requires a certificate"),
            ([".tls.client_auth": "optional"], "requires a CA certificate"),
            ([".tls.client_auth": "required"], "client certificates require TLS"),
            ([".sasl.mechanisms": "GSSAPI"], "cannot be"),
            (["auth.required": "true", "listen.kafka.address": "none"], "every Kafka listener"),
            ([".adress": "a:1"], "unknown key"),
            (["listen.kafka.named.Out.address": "a:1"], "unknown key"),
            (["listen.kafka.named.ot.advertise": "a:1"], "requires an address"),
        ]
        for (values, text) in cases {
            #expect(loader(values).check().contains { $0.message.contains(text) }, "\(values)")
        }
    }

    @Test("at most eight listeners are turned on")
    func count() {
        var values: [String: String] = [:]
        for number in 1...8 { values["listen.kafka.named.n\(number).address"] = "127.0.0.1:0" }
        #expect(loader(values).check().map(\.code) == [.invalidValue])
        values[".address"] = "none"
        #expect(loader(values).check().isEmpty)
    }

    @Test("the admin port requires authentication if only a named listener does")
    func clientPorts() throws {
        let ports = try settings([".sasl.mechanisms": "PLAIN"]).clientPorts
        #expect(ports.filter(\.requiresAuthentication).map(\.name) == ["Kafka (out)", "admin"])
    }

    @Test("a reload neither adds nor removes a listener, and does not undo auth.required")
    func reload() throws {
        let running = try settings([".sasl.mechanisms": "PLAIN"])
        #expect(SettingsChange(from: running, to: Settings()).settings == running)
        #expect(SettingsChange(from: Settings(), to: running).settings == Settings())
        let strict = try settings(["auth.required": "true", "kafka.sasl.mechanisms": "PLAIN"])
        let open = try settings(["kafka.sasl.mechanisms": "PLAIN", ".sasl.mechanisms": "none"])
        #expect(SettingsChange(from: strict, to: open).faults.count == 1)
        #expect(SettingsChange(from: strict, to: strict).faults.isEmpty)
    }
}
