// SPDX-License-Identifier: Apache-2.0

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes and reads partition 0 of topics with Kafka's Java client.
 *
 * <pre>
 * Client BROKERS write CODEC,... BATCH...   writes to the topic named like each codec
 * Client BROKERS read TOPIC,... OFFSET...   reads from each offset to the end
 * </pre>
 *
 * A batch is a list such as "a=1,b=,=2", where an empty key or value is null.
 */
public class Client {
    public static void main(String[] arguments) throws InterruptedException {
        var rest = List.of(arguments).subList(3, arguments.length);
        for (var topic : arguments[2].split(",")) {
            if (arguments[1].equals("write")) {
                write(arguments[0], topic, rest);
            } else {
                read(arguments[0], topic, rest);
            }
        }
    }

    /** Prints a line with the offset or the exception of each record. */
    static void write(String brokers, String codec, List<String> batches)
            throws InterruptedException {
        // Only flush() ends a batch.
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", brokers, "compression.type", codec, "linger.ms", 60_000);
        var text = new StringSerializer();
        try (var producer = new KafkaProducer<>(settings, text, text)) {
            for (var batch : batches) {
                var results = List.of(batch.split(",")).stream()
                    .map(pair -> producer.send(record(codec, pair))).toList();
                producer.flush();
                for (var result : results) {
                    try {
                        System.out.print(result.get().offset() + " ");
                    } catch (ExecutionException error) {
                        System.out.print(error.getCause().getClass().getSimpleName() + " ");
                    }
                }
            }
        }
        System.out.println();
    }

    static ProducerRecord<String, String> record(String topic, String pair) {
        var parts = pair.split("=", -1);
        return new ProducerRecord<>(
            topic, 0, parts[0].isEmpty() ? null : parts[0], parts[1].isEmpty() ? null : parts[1]);
    }

    /** Prints a line for each start, with the records and the final position. */
    static void read(String brokers, String topic, List<String> starts) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", brokers, "auto.offset.reset", "none", "fetch.max.wait.ms", 10);
        var text = new StringDeserializer();
        var partition = new TopicPartition(topic, 0);
        try (var consumer = new KafkaConsumer<>(settings, text, text)) {
            consumer.assign(List.of(partition));
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            for (var start : starts) {
                consumer.seek(partition, Long.parseLong(start));
                while (consumer.position(partition) < end) {
                    for (var record : consumer.poll(Duration.ofMillis(100))) {
                        System.out.printf("%d:%s=%s ", record.offset(), record.key(), record.value());
                    }
                }
                System.out.println("end:" + consumer.position(partition));
            }
        }
    }
}
