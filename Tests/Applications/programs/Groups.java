// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Runs members of a consumer group with Kafka's Java client, as the lines of its input say.
 *
 * <pre>
 * Groups BROKERS TOPIC
 * </pre>
 *
 * A line is a command, perhaps a member's name, and its options. The answer is one line. The group
 * is named like the topic. After a member has failed, every answer is the name of its exception.
 */
public class Groups {
    static final Map<String, Member> members = new TreeMap<>();
    static final Map<TopicPartition, Member> owners = new ConcurrentHashMap<>();
    static final Collection<String> values = ConcurrentHashMap.newKeySet();
    static volatile Throwable failure;
    static String brokers;
    static String topic;
    static Admin admin;

    public static void main(String[] arguments) throws Exception {
        brokers = arguments[0];
        topic = arguments[1];
        admin = Admin.create(Map.<String, Object>of("bootstrap.servers", brokers));
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            var answer = perform(List.of(line.split(" ")));
            System.out.println(failure == null ? answer : failure.getClass().getSimpleName());
        }
        System.exit(0);
    }

    static Object perform(List<String> words) throws Exception {
        switch (words.get(0)) {
            case "join":
                var member = new Member(words.subList(2, words.size()));
                members.put(words.get(1), member);
                member.start();
                return "ok";
            case "leave":
                members.get(words.get(1)).isLeaving = true;
                members.remove(words.get(1)).join();
                return "ok";
            case "shares":
                return members.values().stream()
                    .map(one -> owners.values().stream().filter(one::equals).count()).toList();
            case "revoked":
                return members.get(words.get(1)).revoked.getAndSet(0);
            case "read":
                return values.size();
            case "committed":
                return admin.listConsumerGroupOffsets(topic).partitionsToOffsetAndMetadata().get()
                    .values().stream().mapToLong(position -> position.offset()).sum();
            case "describe":
                var group = admin.describeConsumerGroups(List.of(topic)).all().get().get(topic);
                return group.type() + " " + group.groupState() + " " + group.partitionAssignor();
            case "list":
                return admin.listGroups().all().get().stream()
                    .map(listing -> listing.groupId() + " " + listing.type().get()).toList();
            default:
                throw new IllegalArgumentException(words.get(0));
        }
    }

    static class Member extends Thread implements ConsumerRebalanceListener {
        final AtomicInteger revoked = new AtomicInteger();
        final Map<String, Object> settings = new HashMap<>(Map.of(
            "bootstrap.servers", brokers, "group.id", topic, "group.protocol", "consumer",
            "auto.offset.reset", "earliest", "auto.commit.interval.ms", 500));
        boolean usesPattern;
        volatile boolean isLeaving;

        Member(List<String> options) {
            for (var option : options) {
                switch (option) {
                    case "classic" -> settings.put("group.protocol", "classic");
                    case "cooperative" -> settings.put(
                        "partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
                    case "static" -> settings.put("group.instance.id", "static");
                    case "range" -> settings.put("group.remote.assignor", "range");
                    case "pattern" -> usesPattern = true;
                    default -> throw new IllegalArgumentException(option);
                }
            }
        }

        @Override
        public void run() {
            var text = new StringDeserializer();
            try (var consumer = new KafkaConsumer<>(settings, text, text)) {
                if (usesPattern) {
                    consumer.subscribe(new SubscriptionPattern(topic + ".*"), this);
                } else {
                    consumer.subscribe(List.of(topic), this);
                }
                while (!isLeaving) {
                    consumer.poll(Duration.ofMillis(200)).forEach(one -> values.add(one.value()));
                }
            } catch (RuntimeException error) {
                error.printStackTrace();
                failure = error;
            }
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            for (var partition : partitions) {
                if (owners.putIfAbsent(partition, this) != null) {
                    throw new IllegalStateException(partition + " has two owners");
                }
            }
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            revoked.addAndGet(partitions.size());
            partitions.forEach(partition -> owners.remove(partition, this));
        }
    }
}
