// SPDX-License-Identifier: Apache-2.0

internal import SerfWire

/// Collects the members' answers to a key command.
struct KeyTally: Sendable {
    /// The maximum number of keys in a report; the keyrings of honest members hold fewer in total.
    private static let keyCountMax = 1024

    /// The members that have not answered yet.
    private var missing: Set<String>
    private let expected: [String]
    private var answers: [KeyReport.Answer] = []
    private var keys: [String: Int] = [:]
    private var primaryKeys: [String: Int] = [:]

    /// - Parameter expected: The live members.
    init(expected: [String]) {
        self.expected = expected.sorted()
        missing = Set(expected)
    }

    /// Whether all expected members have answered.
    var isFull: Bool { missing.isEmpty }

    /// Adds an answer; the caller has dropped duplicates.
    mutating func take(_ response: QueryResponse) {
        missing.remove(response.from)
        guard let answer = Self.answer(in: response.payload) else {
            answers.append(
                .init(
                    from: response.from, isSuccess: false, message: "the response cannot be decoded"
                ))
            return
        }
        answers.append(
            .init(from: response.from, isSuccess: answer.isSuccess, message: answer.message))
        for key in answer.keys { Self.count(key, in: &keys) }
        if !answer.primaryKey.isEmpty { Self.count(answer.primaryKey, in: &primaryKeys) }
    }

    private static func answer(in payload: [UInt8]) -> KeyResponse? {
        do {
            guard case .keyResponse(let answer) = try SerfMessage.decode(payload) else {
                return nil
            }
            return answer
        } catch {
            // The caller reports an unreadable answer as a failure.
            return nil
        }
    }

    private static func count(_ key: String, in counts: inout [String: Int]) {
        guard counts.count < keyCountMax || counts[key] != nil else { return }
        counts[key, default: 0] += 1
    }

    /// The report on all answers so far.
    var report: KeyReport {
        var report = KeyReport(memberCount: expected.count)
        report.answers = answers.sorted { $0.from < $1.from }
        report.missing = expected.filter(missing.contains)
        report.keys = keys.keys.sorted().map { .init(key: $0, count: keys[$0] ?? 0) }
        report.primaryKeys = primaryKeys.keys.sorted().map {
            .init(key: $0, count: primaryKeys[$0] ?? 0)
        }
        return report
    }
}
