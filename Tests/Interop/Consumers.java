// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * Runs consumers of each kind, as the lines of its input say.
 *
 * <pre>
 * Consumers TOPIC STATE-FOLDER
 * start GROUP KIND BROKERS
 * stop GROUP
 * </pre>
 *
 * A consumer prints "record GROUP VALUE" once it has committed a record, and "stopped GROUP" at its
 * end. A Streams application instead writes "COUNT VALUE" to the topic GROUP-counts, where COUNT
 * numbers the records of the key.
 */
public class Consumers {
    static final Duration POLL = Duration.ofMillis(100);
    static String topic;
    static Path stateFolder;

    public static void main(String[] arguments) throws Exception {
        topic = arguments[0];
        stateFolder = Path.of(arguments[1]);
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        var running = new HashMap<String, AutoCloseable>();
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            var words = line.split(" ");
            if (words[0].equals("start")) {
                running.put(words[1], start(words[1], words[2], words[3]));
            } else {
                running.remove(words[1]).close();
                System.out.println("stopped " + words[1]);
            }
        }
        System.exit(0);
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    static AutoCloseable start(String group, String kind, String brokers) throws Exception {
        if (kind.startsWith("streams-")) {
            return count(group, kind.substring("streams-".length()), brokers);
        }
        var settings = new HashMap<String, Object>(Map.of(
            "bootstrap.servers", brokers, "group.id", group, "enable.metrics.push", false,
            "key.deserializer", StringDeserializer.class,
            "value.deserializer", StringDeserializer.class));
        var stops = new AtomicBoolean();
        var thread = new Thread(kind.equals("share")
            ? () -> work(group, settings, stops) : () -> consume(group, kind, settings, stops));
        thread.start();
        return () -> {
            stops.set(true);
            thread.join();
        };
    }

    static void consume(String group, String kind, Map<String, Object> settings, AtomicBoolean stops) {
        settings.putAll(Map.of("enable.auto.commit", false, "auto.offset.reset", "earliest",
            "group.protocol", kind.equals("consumer") ? "consumer" : "classic"));
        try (var consumer = new KafkaConsumer<String, String>(settings)) {
            if (kind.equals("assign")) {
                consumer.assign(consumer.partitionsFor(topic).stream()
                    .map(each -> new TopicPartition(topic, each.partition())).toList());
            } else {
                consumer.subscribe(List.of(topic));
            }
            while (!stops.get()) {
                var records = consumer.poll(POLL);
                if (records.isEmpty()) continue;
                consumer.commitSync();
                print(group, records);
            }
        }
    }

    static void work(String group, Map<String, Object> settings, AtomicBoolean stops) {
        try (var consumer = new KafkaShareConsumer<String, String>(settings)) {
            consumer.subscribe(List.of(topic));
            while (!stops.get()) {
                var records = consumer.poll(POLL);
                if (records.isEmpty()) continue;
                consumer.commitSync().values().forEach(error -> error.ifPresent(Consumers::fail));
                print(group, records);
            }
        }
    }

    static void print(String group, ConsumerRecords<String, String> records) {
        records.forEach(record -> System.out.println("record " + group + " " + record.value()));
    }

    /** Starts without local state, so the counts continue only if the changelog has moved. */
    static AutoCloseable count(String group, String protocol, String brokers) throws Exception {
        var builder = new StreamsBuilder();
        builder.<String, String>stream(topic).groupByKey()
            .aggregate(() -> "0 none",
                (key, value, last) -> (Integer.parseInt(last.split(" ")[0]) + 1) + " " + value,
                Materialized.as(Stores.inMemoryKeyValueStore("counts")))
            .toStream().to(group + "-counts");
        var settings = new Properties();
        settings.putAll(Map.of(
            "bootstrap.servers", brokers, "application.id", group, "group.protocol", protocol,
            "processing.guarantee", "exactly_once_v2", "statestore.cache.max.bytes", 0,
            "commit.interval.ms", 500, "enable.metrics.push", false,
            "state.dir", Files.createTempDirectory(stateFolder, group).toString(),
            "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class));
        var streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> {
            fail(error);
            return null;
        });
        streams.start();
        return streams::close;
    }
}
