// SPDX-License-Identifier: Apache-2.0

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Prints the offsets of a group's next records: BROKERS GROUP TOPIC COUNT PROTOCOL. */
public class Resume {
    public static void main(String[] arguments) {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", arguments[0], "group.id", arguments[1],
                "group.protocol", arguments[4], "auto.offset.reset", "none",
                "enable.auto.commit", "false", "max.poll.records", "1");
        var text = new StringDeserializer();
        try (var consumer = new KafkaConsumer<>(settings, text, text)) {
            consumer.subscribe(List.of(arguments[2]));
            for (int left = Integer.parseInt(arguments[3]); left > 0; ) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    System.out.println("offset " + record.offset());
                    left--;
                }
            }
            consumer.commitSync();
        }
    }
}
