// SPDX-License-Identifier: Apache-2.0

import Bytes
import CordwoodClient
import CordwoodTesting
import TestSupport
import Testing

@testable import Commands
@testable import ServerCommands

@Suite("Export and import")
struct ExportImportTests {
    private static let letters = Array("a1 ,;|\t\r\n\"'=-+@\\{é😀\0\u{feff}\u{1b}".unicodeScalars)
    private var random = SplitMix64(seed: TestSeed.first)

    @discardableResult
    private func run(
        _ server: CordwoodServer, _ line: String, input: [UInt8] = [],
        status: ProgramStatus = .success
    ) async -> CapturedSession {
        let captured = CapturedSession(
            input: input, environment: ["CORDWOOD_SERVER": server.address])
        let result = await Program.run(
            line.split(separator: " ").map(String.init), in: captured.session)
        #expect(result == status, "\(line): \(captured.console)")
        return captured
    }

    private mutating func text() -> String {
        var text = ""
        for _ in 0..<Int.random(in: 0...6, using: &random) {
            text.unicodeScalars.append(
                Self.letters[Int(random.next() % UInt64(Self.letters.count))])
        }
        return text
    }

    private mutating func content() -> [UInt8]? {
        switch random.next() % 4 {
        case 0: nil
        case 1: (0..<random.next() % 5).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        default: Array(text().utf8)
        }
    }

    /// Copies records through the command line, and returns them by partition, before and after.
    private func copy(_ records: [Record], export: String, import: String) async throws
        -> (before: [[Record]], after: [[Record]])
    {
        try await withCordwood { server in
            for topic in ["a", "b"] { await run(server, "topic create \(topic) -p 2") }
            return try await CordwoodClient.withClient(.init(servers: [server.address])) { client in
                try await client.withProducer("a") { producer in
                    for (number, record) in records.enumerated() {
                        try await producer.send(record, to: number % 2)
                    }
                }
                let exported = await run(server, "consume a \(export)").bytes
                await run(server, "produce b --file - \(`import`)", input: exported)
                func read(_ topic: String) async throws -> [[Record]] {
                    try await client.withConsumer(topic) { consumer in
                        try await consumer.reduce(into: [[], []]) {
                            $0[$1.partition].append($1.record)
                        }
                    }
                }
                return (try await read("a"), try await read("b"))
            }
        }
    }

    @Test("keep everything about generated records as JSON", arguments: ["jsonl", "json"])
    mutating func json(_ format: String) async throws {
        let records = (0..<300).map { _ in
            Record(
                key: content(), value: content(),
                headers: (0..<random.next() % 3).map { _ in .init(text(), content()) },
                timestamp: Timestamp(milliseconds: Int64(random.next() >> 14)))
        }
        let (before, after) = try await copy(
            records, export: "-o \(format)", import: "-i \(format) --keep-partitions")
        #expect(before.joined().count == 300 && after == before)
    }

    @Test("keep generated keys and values in a format", arguments: ["base64", "hex"])
    mutating func encoded(_ encoding: String) async throws {
        let records = (0..<300).map { _ in Record(key: content() ?? [], value: content() ?? []) }
        let format = "-f %p,%T,%k{\(encoding)},%v{\(encoding)}\\n"
        let (before, after) = try await copy(records, export: format, import: format)
        #expect(before.joined().count == 300 && after == before)
    }

    @Test("keep generated rows as CSV", arguments: [",", ";", "\\t"])
    mutating func rows(_ separator: String) async throws {
        let records = (0..<300).map { number in
            let id = "\(text())\(number)"
            let cells = [("id", id), ("=a", text()), ("b c", text())]
            return Record(JSON.object(cells.map { .init($0, .string($1)) }).text, key: id)
        }
        let (before, after) = try await copy(
            records, export: "-o csv --separator \(separator)", import: "-i csv --key-column id")
        func pairs(_ records: [[Record]]) -> Set<[[UInt8]?]> {
            Set(records.joined().map { [$0.key, $0.value] })
        }
        #expect(after.joined().count == 300 && pairs(after) == pairs(before))
    }

    @Test("keep a row of empty cells, and skip a spreadsheet's empty row")
    func blankRows() async throws {
        try await withCordwood(topics: ["t", "u"]) { server in
            let values = #"{"a":"","b":""}"# + "\n" + #"{"a":" ","b":""}"# + "\n"
            await run(server, "produce t", input: Array(values.utf8))
            let file = await run(server, "consume t -o csv").output + ",\r\n"
            await run(server, "produce u -i csv", input: Array(file.utf8))
            #expect(await run(server, "consume u").output == values)
        }
    }

    @Test("name a bad line, and count the records before it in a pipe of lines")
    func badLines() async throws {
        try await withCordwood(topics: ["t"]) { server in
            let rows = await run(
                server, "produce t -i csv", input: Array("a,b\n1,2\n\n3,4\n5\n".utf8),
                status: .failed)
            #expect(
                rows.console.contains("line 5 of")
                    && rows.console.contains("No records were stored."))
            await run(server, "produce t -i csv", input: Array("a,b\n1,2\n\n3,4\n".utf8))
            let text = "{\"value\":{\"a\":5}}\n\n{\"id\":1}\n"
            let lines = await run(
                server, "produce t -i jsonl", input: Array(text.utf8), status: .failed)
            #expect(
                lines.console.contains("(line 3)")
                    && lines.console.contains("the 1 record before it"))
            #expect(await run(server, "consume t -o csv").output == "a,b\r\n1,2\r\n3,4\r\n5,\r\n")
            await run(server, "produce t", input: Array(#"{"c":6}"#.utf8))
            let other = await run(server, "consume t -o csv", status: .failed)
            #expect(other.console.contains("t[0] @ 3") && other.output.hasSuffix("5,\r\n"))
            #expect(
                await run(server, "consume t --from 2 -o csv --columns c,a").output
                    == "c,a\r\n,5\r\n6,\r\n")
        }
    }

    @Test(
        "store nothing of a bad file, and create no topic for it",
        arguments: [
            ("-i csv", "a,b\n1,2\n3,4\nTotal,6\n"),
            ("-i jsonl", "{\"value\":1}\n{\"value\":"), ("-f %k,%v", "a,1\nb\n"),
            ("-f %k,%v", "a,1\rb,2\r"), ("--key-field id", "{\"id\":1}\n{}\n"),
        ])
    func badFiles(_ options: String, _ content: String) async throws {
        try await withFile(Array(content.utf8)) { path in
            try await withCordwood { server in
                let result = await run(
                    server, "produce t --file \(path) \(options)", status: .failed)
                #expect(result.console.contains("No records were stored."))
                #expect(!result.console.contains("created"))
            }
        }
    }

    @Test("mark a missing last newline in raw lines only")
    func unterminated() async throws {
        try await withCordwood(topics: ["t"]) { server in
            for options in [#"-f %k,%v\n"#, "--tombstone", ""] {
                await run(server, "produce t --file - \(options)", input: Array("a,1".utf8))
            }
            await run(server, "produce t --file - --key-field a", input: Array(#"{"a":1}"#.utf8))
            #expect(
                await run(server, "consume t -f [%h]").output == "[][][cordwood.unterminated=][]")
        }
    }

    @Test("key JSON by a field")
    func keyFields() async throws {
        try await withCordwood(topics: ["t"]) { server in
            for (options, input) in [
                ("--key-field ID", "\u{feff}{\"id\":7}\r\n\r\n{\"id\":null}\r\n"),
                ("--key-field a.b", #"{"a":{"b":"x"}}"#),
                (
                    "--key-field id -i json",
                    "[{\n  \"id\": 8\n}, {\"key\":\"k\",\"value\":{\"id\":9}}]"
                ),
            ] {
                await run(server, "produce t \(options)", input: Array(input.utf8))
            }
            #expect(
                await run(server, "consume t -f %k=%v;").output
                    == #"7={"id":7};={"id":null};x={"a":{"b":"x"}};8={"id":8};9={"id":9};"#)
            await run(server, "produce t --key-field id -k a", status: .usage)
        }
    }

    @Test("omit the apostrophe on request, and choose columns in any case")
    func unguarded() async throws {
        try await withCordwood(topics: ["t"]) { server in
            let file = "tel,text\r\n+1 555,'=x\r\n"
            await run(server, "produce t -i csv --no-formula-guard", input: Array(file.utf8))
            #expect(await run(server, "consume t -o csv --no-formula-guard").output == file)
            #expect(
                await run(server, "consume t -o csv --columns TEL").output == "TEL\r\n'+1 555\r\n")
        }
    }

    @Test("write tombstones, and select records by key and position")
    func selection() async throws {
        try await withCordwood(topics: ["t"]) { server in
            await run(
                server, "produce t -f %T,%k,%v", input: Array("1000,a,x\n2000,b,y\n3000,a,z\n".utf8)
            )
            await run(server, "produce t --tombstone -k a", input: Array("unread\n".utf8))
            await run(server, "produce t --tombstone", input: Array("b\r\n\nc".utf8))
            for (options, expected) in [
                ("--key a", "0a1 2a1 3a-1 "), ("--from 4", "4b-1 5c-1 "), ("--to 2", "0a1 1b1 "),
                ("--from @2000 --to @3001", "1b1 2a1 "), ("--key b --to -2", "1b1 "),
                ("--from 5 --to 99", "5c-1 "), ("--from 3 --to 1", ""),
                ("--key a -n 2", "0a1 2a1 "),
            ] {
                #expect(
                    await run(server, #"consume t -f %o%k%S\x20 \#(options)"#).output == expected)
            }
            #expect(
                await run(server, "consume t -f json", status: .usage).console.contains("-o json"))
        }
    }
}
