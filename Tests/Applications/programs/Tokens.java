// SPDX-License-Identifier: Apache-2.0

import java.io.FileReader;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Reads each number of a topic and appends the next one in a transaction, for a minute.
 *
 * <pre>
 * Tokens PROPERTIES TOPIC
 * </pre>
 *
 * It prints the last number, and the successful and failed reauthentications of the producer.
 */
public class Tokens {
    public static void main(String[] arguments) throws Exception {
        var properties = new Properties();
        properties.load(new FileReader(arguments[0]));
        String topic = arguments[1];
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
            var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            producer.initTransactions();
            consumer.subscribe(List.of(topic));
            int number = 0;
            for (long end = System.nanoTime() + 60_000_000_000L; System.nanoTime() < end; Thread.sleep(200)) {
                var records = consumer.poll(Duration.ofSeconds(1));
                for (var record : records) {
                    number = Integer.parseInt(record.value()) + 1;
                    producer.beginTransaction();
                    producer.send(new ProducerRecord<>(topic, String.valueOf(number)));
                    producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                    producer.commitTransaction();
                }
            }
            System.out.println("last " + number);
            producer.metrics().forEach((name, metric) -> {
                if (name.name().endsWith("-reauthentication-total")) {
                    System.out.println(name.name() + " " + metric.metricValue());
                }
            });
        }
    }
}
