// SPDX-License-Identifier: Apache-2.0

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The load of `shares`: prints a line of JSON for each number of consumers.
 *
 * It fails unless every record is delivered once and its acknowledgement is confirmed.
 */
public final class ShareLoad {
    private static final Map<String, String> OPTIONS = new HashMap<>();
    private static final int WAIT_SECONDS_MAX = 120;
    private static final int BACKLOG_LINGER_MS = 5;

    /** The name of the topic and of the group. */
    private final String name;
    private final int consumerCount;
    private final Admin admin;
    private final AtomicLong confirmed = new AtomicLong();
    private long sent;
    private volatile Series series = new Series(0, 0);
    /** Holds the consumers back while a backlog is written. */
    private volatile CountDownLatch gate = new CountDownLatch(0);
    private volatile boolean isOver;

    /** Records with consecutive numbers, and the moments of their deliveries. */
    private record Series(long first, AtomicLongArray arrivals, CountDownLatch missing) {
        Series(long first, int count) {
            this(first, new AtomicLongArray(count), new CountDownLatch(count));
        }

        void note(long number, long now) {
            if (number < first || arrivals.getAndSet((int) (number - first), now) != 0) {
                throw new IllegalStateException("record " + number + " was delivered twice");
            }
            missing.countDown();
        }

        void await() throws InterruptedException {
            if (!missing.await(WAIT_SECONDS_MAX, TimeUnit.SECONDS)) {
                throw new IllegalStateException(missing.getCount() + " records did not arrive");
            }
        }
    }

    /** Sums of records, time and CPU time over the measured intervals. */
    private static final class Meter {
        long records;
        long nanos;
        long serverNanos;
        long clientNanos;

        void start() {
            add(-1);
        }

        void stop(int count) {
            add(1);
            records += count;
        }

        private void add(int sign) {
            nanos += sign * System.nanoTime();
            serverNanos += sign * numbers("--pids").map(Meter::cpuNanos).sum();
            clientNanos += sign * cpuNanos(ProcessHandle.current().pid());
        }

        private static long cpuNanos(long pid) {
            return ProcessHandle.of(pid).flatMap(process -> process.info().totalCpuDuration())
                .orElseThrow().toNanos();
        }
    }

    private ShareLoad(int consumerCount, Admin admin) {
        this.name = "queue-" + consumerCount;
        this.consumerCount = consumerCount;
        this.admin = admin;
    }

    public static void main(String[] arguments) throws Exception {
        for (int index = 0; index < arguments.length; index += 2) {
            OPTIONS.put(arguments[index], arguments[index + 1]);
        }
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> failOn(error));
        try (var admin = Admin.create(settings(Map.of()))) {
            double warmUp = seconds("--first-warm-up");
            for (long consumers : numbers("--consumers").toArray()) {
                new ShareLoad((int) consumers, admin).run(warmUp);
                warmUp = seconds("--warm-up");
            }
        }
    }

    private void run(double warmUp) throws Exception {
        create();
        var threads = new ArrayList<Thread>();
        for (int number = 0; number < consumerCount; number++) {
            threads.add(new Thread(this::consume));
        }
        threads.forEach(Thread::start);
        try (var bulk = producer(BACKLOG_LINGER_MS); var prompt = producer(0)) {
            // Members join while these records are written.
            pace(prompt, warmUp / 2, new Meter());
            awaitAssignments();
            drain(bulk, warmUp / 2);
            Meter backlog = drain(bulk, seconds("--seconds"));
            pace(prompt, seconds("--seconds") / 4, new Meter());
            var paced = new Meter();
            long[] latencies = pace(prompt, seconds("--seconds"), paced);
            System.out.printf(Locale.ROOT,
                "{\"consumers\": %d, \"records_per_second\": %.1f, \"backlog_cpu_us\": %.3f, "
                    + "\"backlog_client_cores\": %.3f, \"p50_ms\": %.3f, \"p99_ms\": %.3f, "
                    + "\"paced_cpu_us\": %.3f, \"paced_client_cores\": %.3f}%n",
                consumerCount, backlog.records * 1e9 / backlog.nanos,
                backlog.serverNanos / 1e3 / backlog.records,
                (double) backlog.clientNanos / backlog.nanos,
                quantile(latencies, 0.5) / 1e6, quantile(latencies, 0.99) / 1e6,
                paced.serverNanos / 1e3 / paced.records, (double) paced.clientNanos / paced.nanos);
        }
        isOver = true;
        for (Thread thread : threads) {
            thread.join();
        }
    }

    private void create() throws Exception {
        var topic = new NewTopic(name, Optional.of(count("--partitions")), Optional.empty());
        admin.createTopics(List.of(topic)).all().get();
        var start = new AlterConfigOp(
            new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(
            Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), List.of(start)))
            .all().get();
    }

    private void consume() {
        var bytes = new ByteArrayDeserializer();
        var settings = settings(Map.of("group.id", name, "share.acknowledgement.mode", "explicit"));
        try (var consumer = new KafkaShareConsumer<>(settings, bytes, bytes)) {
            consumer.setAcknowledgementCommitCallback(this::noteOutcome);
            consumer.subscribe(List.of(name));
            while (!isOver) {
                var records = consumer.poll(Duration.ofMillis(200));
                gate.await();
                long now = System.nanoTime();
                for (var record : records) {
                    series.note(ByteBuffer.wrap(record.value()).getLong(), now);
                    consumer.acknowledge(record);
                }
            }
        } catch (InterruptedException error) {
            failOn(error);
        }
    }

    private void noteOutcome(Map<TopicIdPartition, Set<Long>> offsets, Exception error) {
        failOn(error);
        offsets.values().forEach(some -> confirmed.addAndGet(some.size()));
    }

    /** Writes and drains backlogs for some time, and measures the draining. */
    private Meter drain(KafkaProducer<byte[], byte[]> producer, double seconds) throws Exception {
        var meter = new Meter();
        int records = count("--backlog");
        long end = after(seconds);
        do {
            gate = new CountDownLatch(1);
            series = new Series(sent, records);
            send(producer, records, 0, 0);
            meter.start();
            gate.countDown();
            series.await();
            meter.stop(records);
        } while (System.nanoTime() < end);
        awaitConfirmations();
        return meter;
    }

    /** Writes at the fixed rate; returns the sorted times from scheduled send to delivery. */
    private long[] pace(KafkaProducer<byte[], byte[]> producer, double seconds, Meter meter)
        throws Exception {
        int records = (int) Math.ceil(seconds * count("--rate"));
        long interval = 1_000_000_000L / count("--rate");
        series = new Series(sent, records);
        meter.start();
        long start = System.nanoTime();
        send(producer, records, start, interval);
        series.await();
        meter.stop(records);
        awaitConfirmations();
        return IntStream.range(0, records)
            .mapToLong(index -> series.arrivals.get(index) - start - index * interval)
            .sorted().toArray();
    }

    private void send(
        KafkaProducer<byte[], byte[]> producer, int records, long start, long interval) {
        int size = count("--size");
        int partitions = count("--partitions");
        for (int index = 0; index < records; index++) {
            long due = start + index * interval;
            while (interval > 0 && System.nanoTime() < due) {
                LockSupport.parkNanos(due - System.nanoTime());
            }
            byte[] value = ByteBuffer.allocate(size).putLong(sent++).array();
            producer.send(new ProducerRecord<>(name, index % partitions, null, value),
                (place, error) -> failOn(error));
        }
        producer.flush();
    }

    private void awaitAssignments() throws Exception {
        for (long end = after(WAIT_SECONDS_MAX); System.nanoTime() < end; Thread.sleep(200)) {
            var group = admin.describeShareGroups(List.of(name)).all().get().get(name);
            long settled = group.members().stream()
                .filter(member -> member.memberEpoch() == group.groupEpoch())
                .filter(member -> !member.assignment().topicPartitions().isEmpty()).count();
            if (settled == consumerCount) {
                return;
            }
        }
        throw new IllegalStateException("not every consumer got a partition");
    }

    /** Not measured: the last confirmations come with fetches that wait for more records. */
    private void awaitConfirmations() throws InterruptedException {
        for (long end = after(WAIT_SECONDS_MAX); confirmed.get() < sent; Thread.sleep(10)) {
            if (System.nanoTime() > end) {
                throw new IllegalStateException(
                    confirmed + " of " + sent + " acknowledgements were confirmed");
            }
        }
    }

    private KafkaProducer<byte[], byte[]> producer(int linger) {
        var bytes = new ByteArraySerializer();
        return new KafkaProducer<>(settings(Map.of("linger.ms", linger)), bytes, bytes);
    }

    private static Map<String, Object> settings(Map<String, Object> own) {
        var settings = new HashMap<>(own);
        settings.put("bootstrap.servers", OPTIONS.get("--brokers"));
        return settings;
    }

    private static void failOn(Throwable error) {
        if (error != null) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private static long after(double seconds) {
        return System.nanoTime() + (long) (seconds * 1e9);
    }

    private static long quantile(long[] sorted, double part) {
        return sorted[(int) Math.ceil(part * sorted.length) - 1];
    }

    private static int count(String option) {
        return Integer.parseInt(OPTIONS.get(option));
    }

    private static double seconds(String option) {
        return Double.parseDouble(OPTIONS.get(option));
    }

    private static LongStream numbers(String option) {
        return Arrays.stream(OPTIONS.get(option).split(",")).mapToLong(Long::parseLong);
    }
}
