// SPDX-License-Identifier: Apache-2.0

import io.confluent.kafka.serializers.KafkaAvroDeserializer;
import io.confluent.kafka.serializers.KafkaAvroSerializer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.SerializationException;

/**
 * Produces a record with each schema through one registry, and prints the topic through another.
 *
 * <p>Arguments: the brokers, the topic, two URLs, and schemas with a field "item".
 */
public class Schemas {
    public static void main(String[] arguments) throws Exception {
        String topic = arguments[1];
        Map<String, Object> writing = Map.of(
            "bootstrap.servers", arguments[0], "schema.registry.url", arguments[2],
            "key.serializer", KafkaAvroSerializer.class, "value.serializer", KafkaAvroSerializer.class);
        int count = 0;
        try (var producer = new KafkaProducer<Object, Object>(writing)) {
            for (String text : List.of(arguments).subList(4, arguments.length)) {
                Object value = new GenericRecordBuilder(new Schema.Parser().parse(text)).set("item", "axe").build();
                try {
                    producer.send(new ProducerRecord<>(topic, 0, "k" + count, value)).get();
                    count += 1;
                } catch (SerializationException | InvalidConfigurationException refusal) {
                    System.out.println("refused");
                }
            }
        }
        Map<String, Object> reading = Map.of(
            "bootstrap.servers", arguments[0], "schema.registry.url", arguments[3],
            "auto.offset.reset", "earliest",
            "key.deserializer", KafkaAvroDeserializer.class, "value.deserializer", KafkaAvroDeserializer.class);
        try (var consumer = new KafkaConsumer<Object, Object>(reading)) {
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            while (count > 0) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println(record.key() + " " + record.value());
                    count -= 1;
                }
            }
        }
    }
}
