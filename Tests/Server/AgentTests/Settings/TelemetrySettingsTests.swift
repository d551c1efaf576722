// SPDX-License-Identifier: Apache-2.0

import Faults
import Testing

@testable import Agent

@Suite struct TelemetrySettingsTests {
    private func load(
        _ environment: [String: String], flags: [String: String] = [:]
    ) throws(Fault) -> TelemetrySettings {
        try SettingsLoader(flags: flags, environment: environment).load().settings.telemetry
    }

    @Test(arguments: [
        ("http://collector:4318", "http://collector:4318"),
        ("https://collector/otlp/v1/traces", "https://collector:443/otlp/v1/traces"),
        ("HTTP://[::1]", "http://[::1]:80"),
    ])
    func anEndpointIsAURL(_ text: String, _ expected: String) {
        #expect(TelemetrySettings.Endpoint(text)?.text == expected)
    }

    @Test(arguments: [
        "collector:4318", "ftp://collector", "http://", "http://user@collector", "http://a b",
        "http://collector:99999", "http://::1", "http://collector/?a=b",
    ])
    func anythingElseIsRefused(_ text: String) {
        #expect(TelemetrySettings.Endpoint(text) == nil)
    }

    @Test func nothingIsSentByDefault() throws {
        #expect(try load([:]) == TelemetrySettings())
        #expect(TelemetrySettings().endpoint == nil)
    }

    @Test func theCommonEndpointGetsThePathOfTraces() throws {
        let variable = "OTEL_EXPORTER_OTLP_ENDPOINT"
        #expect(try load([variable: "http://c:1"]).endpoint?.path == "/v1/traces")
        #expect(try load([variable: "http://c:1/otlp/"]).endpoint?.path == "/otlp/v1/traces")
        let own = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"
        #expect(
            try load([variable: "http://c:1", own: "http://d:2"]).endpoint?.text == "http://d:2/")
    }

    @Test func theServersOwnVariablesComeFirst() throws {
        let settings = try load([
            "OTEL_EXPORTER_OTLP_ENDPOINT": "http://c:1", "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc",
            "CORDWOOD_TELEMETRY_OTLP_ENDPOINT": "http://d:2",
        ])
        #expect(settings.endpoint?.text == "http://d:2")
        #expect(settings.protocol == .grpc)
        let flag = ["telemetry.otlp.protocol": "http/protobuf"]
        #expect(try load(["OTEL_EXPORTER_OTLP_PROTOCOL": "grpc"], flags: flag).protocol == .http)
    }

    @Test(
        arguments: [
            ("always_on", nil, 1), ("always_off", nil, 0),
            ("parentbased_traceidratio", "0.25", 0.25), ("traceidratio", nil, 1),
        ] as [(String, String?, Double)])
    func samplersSetTheRatio(_ sampler: String, _ argument: String?, _ ratio: Double) throws {
        var environment = ["OTEL_TRACES_SAMPLER": sampler]
        environment["OTEL_TRACES_SAMPLER_ARG"] = argument
        #expect(try load(environment).ratio == ratio)
    }

    @Test(arguments: [
        ("OTEL_SDK_DISABLED", "1"), ("OTEL_TRACES_SAMPLER", "xray"),
        ("OTEL_TRACES_EXPORTER", "otlp,zipkin"), ("OTEL_RESOURCE_ATTRIBUTES", "zone"),
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "thrift"), ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json"),
        ("OTEL_EXPORTER_OTLP_ENDPOINT", "collector:4318"),
        ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://[[]]"),
        ("OTEL_EXPORTER_OTLP_INSECURE", "yes"), ("OTEL_EXPORTER_OTLP_TIMEOUT", "10s"),
        ("OTEL_EXPORTER_OTLP_TIMEOUT", "-1"), ("OTEL_EXPORTER_OTLP_HEADERS", "a=b%0D%0Ac: d"),
        ("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "(a)=b"),
    ])
    func anUnknownValueCausesOneWarningAndChangesNothing(_ name: String, _ value: String) throws {
        var settings = try load([name: value])
        let variables = settings.variables
        #expect(variables.warnings.count == 1)
        #expect(variables.warnings.allSatisfy { $0.hasPrefix("\(name): ") })
        #expect(!variables.isDisabled)
        #expect(variables.headers.isEmpty && variables.resource.isEmpty)
        #expect(variables.timeout == .seconds(10))
        settings.variables = OpenTelemetryVariables()
        #expect(settings == TelemetrySettings())
    }

    @Test(arguments: ["2", "-0.1", "nan", "half"])
    func anInvalidSamplerArgumentCountsAsUnset(_ argument: String) throws {
        let settings = try load([
            "OTEL_TRACES_SAMPLER": "TraceIdRatio", "OTEL_TRACES_SAMPLER_ARG": argument,
        ])
        #expect(settings.ratio == 1)
        #expect(settings.variables.warnings.count == 1)
    }

    @Test func anIgnoredVariableOfTracesLeavesTheCommonOne() throws {
        let settings = try load([
            "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL": "thrift", "OTEL_EXPORTER_OTLP_PROTOCOL": "GRPC",
            "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "https://user:secret@d:2",
            "OTEL_EXPORTER_OTLP_ENDPOINT": "http://c:1",
            "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT": "soon", "OTEL_EXPORTER_OTLP_TIMEOUT": "5",
        ])
        #expect(settings.protocol == .grpc)
        #expect(settings.endpoint?.text == "http://c:1")
        #expect(settings.variables.timeout == .milliseconds(5))
        #expect(settings.variables.warnings.count == 3)
        #expect(!settings.variables.warnings.joined().contains("secret"))
    }

    @Test(
        arguments: [
            ("c:4317", "", "https://c:4317"), ("c:4317", "TRUE", "http://c:4317"),
            ("c", "", "https://c:443"), ("dns:///c:1", "false", "https://c:1"),
            ("[::1]:1", "", "https://[::1]:1"), ("https://c:1", "true", "https://c:1"),
            ("http://c:1", "false", "http://c:1"), ("unix:///run/c", "", nil), ("c:1/a", "", nil),
            ("ftp://c", "", nil), ("c:99999", "", nil),
        ] as [(String, String, String?)])
    func aGRPCEndpointNeedsNoScheme(_ text: String, _ insecure: String, _ url: String?) throws {
        let settings = try load(
            ["OTEL_EXPORTER_OTLP_ENDPOINT": text, "OTEL_EXPORTER_OTLP_INSECURE": insecure],
            flags: ["telemetry.otlp.protocol": "GRPC"])
        #expect(settings.endpoint?.text == url)
        #expect(settings.variables.warnings.count == (url == nil ? 1 : 0))
    }

    @Test func aDisabledSDKReadsNoOtherVariable() throws {
        let settings = try load([
            "OTEL_SDK_DISABLED": "true", "OTEL_TRACES_SAMPLER": "always_on",
            "OTEL_EXPORTER_OTLP_PROTOCOL": "thrift",
        ])
        #expect(settings.ratio == TelemetrySettings().ratio)
        #expect(settings.variables.warnings.isEmpty)
    }

    @Test func aCertificateWithoutAHomeDirectoryIsNoFault() throws {
        let variable = "OTEL_EXPORTER_OTLP_CERTIFICATE"
        #expect(try load([variable: "~/ca.pem"]).authorities == "./~/ca.pem")
        #expect(try load([variable: "~/ca.pem", "HOME": "/h"]).authorities == "/h/ca.pem")
    }

    @Test func theServersOwnSettingsStayStrict() {
        #expect(throws: Fault.self) { try load(["CORDWOOD_TELEMETRY_OTLP_PROTOCOL": "http/json"]) }
    }

    @Test func listsAreSplitByBytes() {
        let variables = OpenTelemetryVariables([
            "OTEL_RESOURCE_ATTRIBUTES": "a=\u{301}b,\u{301}c= \u{301}%+1\r\n"
        ])
        #expect(variables.resource.map(\.name) == ["a", "\u{301}c"])
        #expect(variables.resource.map(\.value) == ["\u{301}b", "\u{301}%+1"])
    }

    @Test func headersAndAttributesAreDecoded() throws {
        let variables = OpenTelemetryVariables([
            "OTEL_EXPORTER_OTLP_HEADERS": "authorization=Bearer%20x%3D, key = a%2Cb%, =x,broken",
            "OTEL_RESOURCE_ATTRIBUTES": "service.name=a,zone=b", "OTEL_SERVICE_NAME": "orders",
            "OTEL_EXPORTER_OTLP_TIMEOUT": "2500",
        ])
        #expect(variables.headers.map(\.name) == ["authorization", "key"])
        #expect(variables.headers.map(\.value) == ["Bearer x=", "a,b%"])
        #expect(variables.resource.map(\.name) == ["zone", "service.name"])
        #expect(variables.resource.map(\.value) == ["b", "orders"])
        #expect(variables.timeout == .milliseconds(2500))
    }

    @Test func exportCanBeTurnedOff() {
        #expect(OpenTelemetryVariables(["OTEL_SDK_DISABLED": "True"]).isDisabled)
        #expect(OpenTelemetryVariables(["OTEL_TRACES_EXPORTER": "none"]).isDisabled)
        #expect(!OpenTelemetryVariables([:]).isDisabled)
    }
}
