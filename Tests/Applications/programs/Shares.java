// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Drives members of a share group and Kafka's admin client, as the lines of its input say.
 *
 * <pre>
 * Shares BROKERS TOPIC
 * </pre>
 *
 * A line is a command and its arguments; a member's commands begin with its name. The answer is one
 * line, which may be the name of an exception. The group is named like the topic.
 */
public class Shares {
    static final Map<String, Member> members = new HashMap<>();
    static String brokers;
    static String topic;
    static Admin admin;

    public static void main(String[] arguments) throws Exception {
        brokers = arguments[0];
        topic = arguments[1];
        admin = Admin.create(Map.<String, Object>of("bootstrap.servers", brokers));
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            var words = new ArrayList<>(List.of(line.split(" ")));
            var first = words.remove(0);
            try {
                System.out.println(members.containsKey(first)
                    ? members.get(first).perform(words.remove(0), words) : perform(first, words));
            } catch (ExecutionException | RuntimeException error) {
                error.printStackTrace();
                System.out.println(
                    name(error instanceof ExecutionException ? error.getCause() : error));
            }
        }
        System.exit(0);
    }

    static String name(Throwable error) {
        return error.getClass().getSimpleName();
    }

    static Object perform(String command, List<String> words) throws Exception {
        switch (command) {
            case "join" -> members.put(words.remove(0), new Member(words));
            case "leave" -> members.remove(words.get(0)).consumer.close();
            case "set" -> configure(words.get(0), words.get(1), AlterConfigOp.OpType.SET);
            case "unset" -> configure(words.get(0), null, AlterConfigOp.OpType.DELETE);
            case "reset" -> admin.alterShareGroupOffsets(topic, Map.of(
                new TopicPartition(topic, Integer.parseInt(words.get(0))),
                Long.parseLong(words.get(1)))).all().get();
            case "forget" -> admin.deleteShareGroupOffsets(topic, Set.of(topic)).all().get();
            case "delete" -> admin.deleteShareGroups(List.of(topic)).all().get();
            default -> {
                return inspect(command, words);
            }
        }
        return "ok";
    }

    static Object inspect(String command, List<String> words) throws Exception {
        switch (command) {
            case "get":
                var entry = admin.describeConfigs(List.of(resource())).all().get().get(resource())
                    .get(words.get(0));
                return entry.value() + " " + entry.source();
            case "feature":
                return admin.describeFeatures().featureMetadata().get().finalizedFeatures()
                    .entrySet().stream().filter(feature -> feature.getKey().equals(words.get(0)))
                    .map(feature -> feature.getValue().maxVersionLevel()).toList();
            case "list":
                var options = words.contains("share")
                    ? ListGroupsOptions.forShareGroups() : ListGroupsOptions.forConsumerGroups();
                return admin.listGroups(options).all().get().stream().map(one ->
                    one.groupId() + " " + one.type().get() + " " + one.groupState().get()).toList();
            case "describe":
                var group = admin.describeShareGroups(List.of(topic)).all().get().get(topic);
                return group.groupState() + " " + group.members().stream()
                    .map(one -> one.clientId() + ":" + one.assignment().topicPartitions().size())
                    .sorted().toList();
            case "offsets":
                return offsets(words);
            default:
                throw new IllegalArgumentException(command);
        }
    }

    /** START+LAG of these partitions, or of all. */
    static Object offsets(List<String> partitions) throws Exception {
        var wanted = new ListShareGroupOffsetsSpec();
        if (!partitions.isEmpty()) {
            wanted.topicPartitions(partitions.stream()
                .map(number -> new TopicPartition(topic, Integer.parseInt(number))).toList());
        }
        var found = new TreeMap<Integer, String>();
        admin.listShareGroupOffsets(Map.of(topic, wanted)).partitionsToOffsetInfo(topic).get()
            .forEach((place, info) -> found.put(place.partition(),
                info == null ? "none" : info.startOffset() + "+" + info.lag().orElse(null)));
        return found.values();
    }

    static ConfigResource resource() {
        return new ConfigResource(ConfigResource.Type.GROUP, topic);
    }

    static void configure(String key, String value, AlterConfigOp.OpType type) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(key, value), type);
        admin.incrementalAlterConfigs(Map.of(resource(), List.of(change))).all().get();
    }

    static class Member {
        final KafkaShareConsumer<String, String> consumer;
        final List<ConsumerRecord<String, String>> polled = new ArrayList<>();

        Member(List<String> options) {
            var settings = new HashMap<String, Object>(
                Map.of("bootstrap.servers", brokers, "group.id", topic));
            options.forEach(option -> settings.put(option.split("=")[0], option.split("=")[1]));
            var text = new StringDeserializer();
            consumer = new KafkaShareConsumer<>(settings, text, text);
            consumer.subscribe(List.of(topic));
        }

        Object perform(String command, List<String> words) {
            switch (command) {
                case "poll":
                    polled.clear();
                    consumer.poll(Duration.ofMillis(300)).forEach(polled::add);
                    return String.join(" ", polled.stream()
                        .map(one -> one.value().strip() + "#" + one.deliveryCount().get())
                        .toList());
                case "commit":
                    var outcomes = new TreeMap<Integer, String>();
                    consumer.commitSync().forEach((place, error) ->
                        outcomes.put(place.partition(), error.map(Shares::name).orElse("ok")));
                    return outcomes;
                case "lock":
                    return consumer.acquisitionLockTimeoutMs().orElse(null);
                default:
                    // A type of acknowledgement, for the polled records with these values or all.
                    polled.stream().filter(one -> words.isEmpty() || words.contains(one.value()))
                        .forEach(one -> consumer.acknowledge(one, AcknowledgeType.valueOf(command)));
                    return "ok";
            }
        }
    }
}
