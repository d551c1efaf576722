// SPDX-License-Identifier: Apache-2.0

/// The topic settings that make the server check the schema ids of keys or of values.
package struct SchemaValidation: Sendable, Equatable {
    /// The subjects whose schemas a topic takes; the raw values are the classes of Java's serializers.
    package enum Strategy: String, Sendable, CaseIterable {
        case topic = "io.confluent.kafka.serializers.subject.TopicNameStrategy"
        case topicRecord = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
        case record = "io.confluent.kafka.serializers.subject.RecordNameStrategy"

        /// Whether a subject counts for a topic's side, which is `key` or `value`.
        package func admits(_ subject: String, topic: String, side: String) -> Bool {
            switch self {
            case .topic: subject.utf8.elementsEqual("\(topic)-\(side)".utf8)
            case .topicRecord: subject.utf8.starts(with: "\(topic)-".utf8)
            case .record: true
            }
        }
    }

    package var isEnabled = false
    package var strategy = Strategy.topic
}
