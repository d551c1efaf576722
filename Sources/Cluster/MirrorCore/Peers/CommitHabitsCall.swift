// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Completions

/// Asks the controller which groups without members commit at long intervals at a mirror's source.
///
/// The request is the mirror's name, as a string.
struct CommitHabitsCall: PeerCall {
    /// A list of habits.
    struct Response: ByteCodable { var habits: [CommitIntervals.Habit] }

    static let kind = PeerCallKind.commitHabits
    static let timeout = Duration.seconds(2)

    var mirror: String
}

extension CommitHabitsCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        mirror = try reader.read()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(mirror) }
}

extension CommitHabitsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        habits = try reader.read()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(habits) }
}

/// The group and the topic as strings, and the sum, the interval and the age as i64.
extension CommitIntervals.Habit: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        topic = try reader.read()
        sum = try reader.read()
        interval = try reader.read()
        age = try reader.read()
        guard (1...CommitIntervals.intervalMax).contains(interval), (0..<2 * interval).contains(age)
        else { throw ByteReader.Malformed() }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(topic)
        bytes.write(sum)
        bytes.write(interval)
        bytes.write(age)
    }
}
