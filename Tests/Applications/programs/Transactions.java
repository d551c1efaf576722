// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTransactionsOptions;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Makes the calls of Kafka's Java client that the lines of its input name, on partition 0 of a topic.
 *
 * <pre>
 * Transactions BROKERS TOPIC
 * </pre>
 *
 * A line is a command, a transactional id and perhaps a value. The answer is one line: the result,
 * "ok", or the name of the exception. The consumer group is named like the topic.
 */
public class Transactions {
    static final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
    static String brokers;
    static TopicPartition partition;
    static KafkaConsumer<String, String> consumer;
    static Admin admin;

    public static void main(String[] arguments) throws Exception {
        brokers = arguments[0];
        partition = new TopicPartition(arguments[1], 0);
        admin = Admin.create(Map.<String, Object>of("bootstrap.servers", brokers));
        consumer = new KafkaConsumer<>(
            Map.<String, Object>of(
                "bootstrap.servers", brokers, "group.id", partition.topic(), "fetch.max.wait.ms", 10,
                "isolation.level", "read_committed", "enable.auto.commit", false),
            new StringDeserializer(), new StringDeserializer());
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            var words = (line + "  ").split(" ", -1);
            try {
                System.out.println(perform(words[0], words[1], words[2]));
            } catch (Exception error) {
                error.printStackTrace();
                Throwable cause = error;
                while (cause.getCause() != null) {
                    cause = cause.getCause();
                }
                System.out.println(cause.getClass().getSimpleName());
            }
        }
        System.exit(0);
    }

    static Object perform(String command, String id, String value) throws Exception {
        var producer = producers.get(id);
        switch (command) {
            case "start" -> start(id);
            case "begin" -> producer.beginTransaction();
            case "write" -> producer.send(new ProducerRecord<>(partition.topic(), 0, null, value)).get();
            case "offset" -> producer.sendOffsetsToTransaction(
                Map.of(partition, new OffsetAndMetadata(Long.parseLong(value))),
                consumer.groupMetadata());
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "fence" -> admin.fenceProducers(List.of(id)).all().get();
            case "force-abort" -> forceAbort();
            default -> {
                return query(command, id);
            }
        }
        return "ok";
    }

    static Object query(String command, String id) throws Exception {
        switch (command) {
            case "read":
                return read();
            case "describe":
                var found = admin.describeTransactions(List.of(id)).description(id).get();
                return found.state() + " " + found.producerEpoch() + " " + found.topicPartitions();
            case "list":
                var open = new ListTransactionsOptions().filterStates(List.of(TransactionState.ONGOING));
                return admin.listTransactions(open).all().get().stream()
                    .map(listing -> listing.transactionalId()).sorted().toList();
            default:
                throw new IllegalArgumentException(command);
        }
    }

    static void start(String id) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", brokers, "transactional.id", id, "transaction.timeout.ms", 600_000);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        producers.put(id, producer);
    }

    /** Aborts the transactions that the partition's leader knows to be open. */
    static void forceAbort() throws Exception {
        var state = admin.describeProducers(List.of(partition)).partitionResult(partition).get();
        for (var producer : state.activeProducers()) {
            if (producer.currentTransactionStartOffset().isPresent()) {
                admin.abortTransaction(new AbortTransactionSpec(
                    partition, producer.producerId(), (short) producer.producerEpoch(),
                    producer.coordinatorEpoch().orElse(0))).all().get();
            }
        }
    }

    /** Returns the committed values. */
    static List<String> read() {
        var values = new ArrayList<String>();
        consumer.assign(List.of(partition));
        consumer.seek(partition, 0);
        long end = consumer.endOffsets(List.of(partition)).get(partition);
        while (consumer.position(partition) < end) {
            consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
        }
        return values;
    }
}
