// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Commands

@Suite("CSV files")
struct CSVTests {
    private func read(_ text: String, _ options: CSVOptions.Reading = .init()) throws -> [String] {
        var reader = CSVReader(options)
        let (records, error) = reader.readAll(Array(text.utf8))
        return records.map { String(decoding: $0.value ?? [], as: UTF8.self) }
            + (error.map { ["line \(reader.line): \($0.reason)"] } ?? [])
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
            "id,sum\r\r\n007,\"1,5\"\r\r\n8,\r\r\n",
            "\"id\", \"sum\"\n\"007\", \"1,5\"\n\"8\", \"\"\n",
            "id;sum\n--;---\n007;1,5\n8;\n", "id;sum\n007;1,5;\n8;;\n", "id;sum\n\n007;1,5\n8;\n",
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
        #expect(try read(titled) == [#"{"a":"1","b":"2","c":"3"}"#])
        #expect(try read(titled, .init(headerLine: 2)) == [#"{"a":"1","b":"2","c":"3"}"#])
        #expect(try read("a,a\n1,2\n") == ["line 1: two columns are named 'a'"])
    }

    @Test(
        "keep the unnamed columns of pandas and R",
        arguments: [
            (",amount\n0,12.5\n1,7.25", #"{"index":"0","amount":"12.5"}"#),
            (",name\n0,Ada\n1,Bob\n", #"{"index":"0","name":"Ada"}"#),
            (",0\n0,12.5\n1,7.25\n", #"{"index":"0","0":"12.5"}"#),
            (",index,n\n0,5,\n1,6,2\n", #"{"column_1":"0","index":"5","n":""}"#),
            (",,n\na,x,1\na,y,2\n", #"{"index":"a","column_2":"x","n":"1"}"#),
            ("\"\",\"x\"\n\"Fiat\",NA\n\"Ford\",2\n", #"{"index":"Fiat","x":"NA"}"#),
            ("\"\";\"x\"\n\"1\";1,5\n\"2\";2,5\n", #"{"index":"1","x":"1,5"}"#),
            ("\"x\"\t\"y\"\n\"a\"\t1\t\"b\"\n\"c\"\t2\t\"d\"\n", #"{"index":"a","x":"1","y":"b"}"#),
            ("\"x\"\n\"1\",5\n\"2\",6\n", #"{"index":"1","x":"5"}"#),
            ("n;m;\n1;a;S\n2;b;H\n", #"{"n":"1","m":"a","column_3":"S"}"#),
            ("land,2025,2026\nPeru,1,2\nChad,3,4\n", #"{"land":"Peru","2025":"1","2026":"2"}"#),
            ("amount\n12.5\n7.25\n", #"{"amount":"12.5"}"#),
            ("name,city\nAda,London\nBob,Paris\n", #"{"name":"Ada","city":"London"}"#),
        ])
    func tables(_ text: String, _ first: String) throws {
        let values = try read(text)
        #expect(
            values.count == 2 && values.first == first && values.last?.first == "{", "\(values)")
    }

    @Test(
        "skip the details above a statement",
        arguments: [
            "Account:;1234\n\n", "Account:;1234\n", "Account;1234\n\n", "Owner:;Ada\n;\n",
            "\"Account:\";\"1234\";\n\n\"Balance:\";\"1,50 EUR\";\n\n", "Statement\n",
            String(repeating: "Limit;1,5;EUR\n", count: 12) + "\n",
        ])
    func statements(_ details: String) throws {
        #expect(
            try read(details + "Date;Amount\n31.01.2026;-12,50\n01.02.2026;7,25\n") == [
                #"{"Date":"31.01.2026","Amount":"-12,50"}"#,
                #"{"Date":"01.02.2026","Amount":"7,25"}"#,
            ])
    }

    @Test(
        "are refused before the first row if their header is in doubt",
        arguments: [
            ("1,Ada\n2,Bob\n", "looks like data"), ("12.5\n7.25\n", "looks like data"),
            ("Ada,ada@example.org\nBob,bob@example.org\n", "looks like data"),
            (
                "Bank;Acme\nAccount;1234\n\nDate;Amount\n2026-01-31;5\n",
                "line 1 ('Bank, Acme') or line 4"
            ),
            ("Account;1234\nDate;Amount\n2026-01-31;5\n", "line 1 ('Account, 1234') or line 2"),
            ("Owner;Ada\n\nName;City\nBob;Paris\n", "or line 3"),
            ("Owner,Ada,\nname,city,land\nBob,Paris,France\n", "or line 2"),
            ("id,price\n,$\n1,5\n", "or line 2"), ("id  n\n--  ---\n1   2\n", "aligned table"),
            ("| id | n |\n|----|---|\n| 1  | 2 |\n", "aligned table"),
            ("day,mass\ndate,kg\n2026-01-31,5\n", "or line 2"),
            (",n,m\n,sum,mean\nkey,,\na,1,2\n", "or line 2"),
            ("a,b,c\n1,2,3\n\nd,e,f,g\n1,2,3,4\n", "or line 4"),
            ("amount\n12,5\n7,25\n", "or line 2"), ("name\nSmith, Jo\nDoe, Al\n", "or line 2"),
            ("PK\u{3}\u{4}", "workbook"),
        ])
    func doubts(_ text: String, _ reason: String) throws {
        let values = try read(text)
        #expect(values.count == 1 && values[0].contains(reason), "\(values)")
    }

    @Test("take the names of their columns from the user")
    func givenNames() throws {
        let names = ["id", "name"]
        let row = [#"{"id":"1","name":"Ada"}"#]
        #expect(try read("1,Ada\n", .init(names: names)) == row)
        #expect(try read("a,a\n1,Ada\n", .init(headerLine: 1, names: names)) == row)
        #expect(
            try read("no,who\n1,Ada\n", .init(names: names)) == [
                "line 1: line 1 looks like a header"
            ])
        #expect(
            try read("1,Ada,x\n", .init(names: names)) == [
                "line 1: column 3 has no name in --columns"
            ])
        #expect(
            try read("a,b\n", .init(hasNoHeader: true)) == [#"{"column_1":"a","column_2":"b"}"#])
        #expect(try read(",id,name\n0,1,Ada\n", .init(omitted: ["INDEX"])) == row)
        #expect(try read("a\n", .init(headerLine: 3)) == ["line 1: the file ends above its header"])
    }

    @Test("say so if their header may be the first record")
    func guessedHeader() {
        func isNoted(_ text: String, _ options: CSVOptions.Reading = .init()) -> Bool {
            var reader = CSVReader(options)
            _ = reader.readAll(Array(text.utf8))
            return reader.notes.contains { $0.hasPrefix("note: line 1 is taken for the header") }
        }
        let text = "Ada,London\nGrace,New York\n"
        #expect(isNoted(text))
        #expect(!isNoted(text, .init(headerLine: 1)))
        #expect(!isNoted(text, .init(hasNoHeader: true)))
        #expect(!isNoted(text, .init(keyColumn: "Ada")))
        #expect(!isNoted("name,born\nAda,1815\n"))
    }

    @Test("find a column in any case, unless two differ only in case")
    func anyCase() throws {
        var reader = CSVReader(.init(keyColumn: "äb"))
        #expect(reader.readAll(Array("ÄB,n\nx,1\n".utf8)).records.map(\.key) == [[0x78]])
        #expect(reader.notes == ["columns: 'ÄB', 'n'"])
        #expect(
            try read("id,ID\n1,2\n", .init(keyColumn: "Id")) == [
                "line 1: 'Id' may mean any of 'id', 'ID'"
            ])
    }

    @Test(
        "store a footer only on request",
        arguments: ["Total;3\n", "\nBalance:;3\n", "(2 rows)\n", "day;n\n"])
    func footers(_ footer: String) throws {
        let text = "day;n\n2026-01-31;1\n2026-02-01;2\n" + footer
        let rows = [#"{"day":"2026-01-31","n":"1"}"#, #"{"day":"2026-02-01","n":"2"}"#]
        #expect(try read(text).last?.hasSuffix("looks like a total or a footer") == true)
        #expect(try read(text, .init(footerRowCount: 1)) == rows)
        #expect(
            try read("a;n\nx;1\nTotal;1\n", .init(footerRowCount: 0)).last
                == #"{"a":"Total","n":"1"}"#)
    }

    @Test("refuse a second header")
    func repeatedHeader() throws {
        let table = "a,b\n" + String(repeating: "1,2\n", count: 10)
        #expect(try read(table + table).last == "line 12: it repeats the header")
        #expect(
            try read("id,name\n1,Ada\nid,name\n2,Bob\n").last == "line 3: it repeats the header")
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
