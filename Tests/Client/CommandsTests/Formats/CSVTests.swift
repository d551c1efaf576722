// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Commands

@Suite("CSV files")
struct CSVTests {
    private func read(_ text: String, _ options: CSVOptions.Reading = .init()) throws -> [String] {
        var (reader, values) = (CSVReader(options), [String]())
        do {
            for piece in [Array(text.utf8), []] {
                try reader.append(piece, rowSizeMax: 1 << 20)
                while let value = try reader.next()?.value {
                    values.append(String(decoding: value, as: UTF8.self))
                }
            }
        } catch {
            values.append("line \(reader.line): \(error.reason)")
        }
        return values
    }

    @Test(
        "are read as spreadsheets save them",
        arguments: [
            "id,sum\n007,\"1,5\"\n8,\n", "\u{feff}id;sum\r\n007;1,5\r\n8;\r\n",
            "id\tsum\r007\t1,5\r8\t", "sep=;\r\nid;sum\r\n007;1,5\r\n8;\r\n",
            "\"id\",\"sum\"\n\"\",\"\"\n\"007\",\"1,5\"\n\n\"8\",\"\"\n,\n",
            "id; sum\n007; 1,5\n  \n8; \n", " id ;sum \n007;1,5\n8;\n",
            "Orders, March\n\nid;sum\n007;1,5\n8;\n",
            ",Orders,,\n,,,\n,id,sum,\n,007,\"1,5\",\n,8,,\n",
        ])
    func dialects(_ text: String) throws {
        #expect(try read(text) == [#"{"id":"007","sum":"1,5"}"#, #"{"id":"8","sum":""}"#])
    }

    @Test(
        "name the line of a bad row, after the rows before it",
        arguments: [
            ("3\n", "it has 1 cell"), ("3,4,5\n", "column 3 has no name"),
            ("\"3\"x,4\n", "a quoted cell"), ("3,\"4\n5,6\n", "a quoted cell"),
        ])
    func badRows(_ row: String, _ reason: String) throws {
        let values = try read("a,b\r\n\"1\r\n\"\"\",2\r\n\r\n" + row)
        #expect(values.first == #"{"a":"1\r\n\"","b":"2"}"#)
        #expect(values.count == 2 && values[1].hasPrefix("line 5: \(reason)"), "\(values)")
    }

    @Test("name what is ambiguous, and take the user's word for it")
    func ambiguous() throws {
        #expect(try read("a,b;c\n1,2;3\n") == ["line 1: its separator may be ',' or ';'"])
        #expect(try read("a,b;c\n1,2;3\n", .init(separator: 0x3b)) == [#"{"a,b":"1,2","c":"3"}"#])
        let titled = "Report,2026,\na,b,c\n1,2,3\n"
        #expect(try read(titled) == ["line 2: column 3 has no name in the header on line 1"])
        #expect(try read(titled, .init(headerLine: 2)) == [#"{"a":"1","b":"2","c":"3"}"#])
        #expect(try read("a,a\n1,2\n") == ["line 1: two columns are named 'a'"])
    }

    @Test(
        "get no formulas",
        arguments: [
            ("=1+1", "'=1+1"), (" @x", "' @x"), ("-1+1", "'-1+1"), ("'=", "''="), ("\tx", "'\tx"),
            ("-1.5", "-1.5"), ("'x", "'x"), ("a=b", "a=b"),
        ])
    func formulas(_ cell: String, _ written: String) {
        #expect(FormulaGuard.adding(to: Array(cell.utf8)) == Array(written.utf8))
        #expect(FormulaGuard.removing(from: Array(written.utf8)) == Array(cell.utf8))
    }
}
