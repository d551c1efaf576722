// SPDX-License-Identifier: Apache-2.0

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The keyed load with Kafka's Java client. clients.py describes the load and its output.
 *
 * <p>Takes the options of {@code kload keyed}, all of which must be given.
 */
public class KeyedLoad {
    static final long OPENING = -1, CLOSING = -2;
    static final int FULL_SPEED_RECORDS_MAX = 1 << 24;

    final List<String> arguments;
    final String topic;
    final int partitions, size, capacity;
    final double rate, warmUp, seconds;
    final boolean fullSpeed;
    final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    // By record number. The producers' threads write the first; the consumer's writes the others.
    final int[] acknowledgedMicros, consumedMicros, reads;
    final AtomicInteger acknowledged = new AtomicInteger(), openingsRead = new AtomicInteger(),
        closingsRead = new AtomicInteger();
    volatile long start;

    public static void main(String[] arguments) throws IOException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> die(error.toString()));
        new KeyedLoad(List.of(arguments)).run();
        System.exit(0);
    }

    KeyedLoad(List<String> arguments) {
        this.arguments = arguments;
        topic = option("--topic");
        partitions = Integer.parseInt(option("--partitions"));
        size = Integer.parseInt(option("--size"));
        fullSpeed = arguments.contains("--full-speed");
        rate = fullSpeed ? 0 : Double.parseDouble(option("--rate"));
        warmUp = Double.parseDouble(option("--warm-up"));
        seconds = warmUp + Double.parseDouble(option("--seconds"));
        capacity = fullSpeed ? FULL_SPEED_RECORDS_MAX : (int) (seconds * rate) + 1;
        acknowledgedMicros = new int[capacity];
        consumedMicros = new int[capacity];
        reads = new int[capacity];
    }

    void run() throws IOException {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", option("--brokers"), "linger.ms", option("--linger"),
            "acks", "all", "enable.idempotence", arguments.contains("--idempotent"));
        while (producers.size() < Integer.parseInt(option("--producers"))) {
            producers.add(new KafkaProducer<>(
                settings, new ByteArraySerializer(), new ByteArraySerializer()));
        }
        int openings = Math.max(partitions, producers.size());
        sendMarkers(OPENING, openings);
        if (!fullSpeed) {
            new Thread(this::consume).start();
            waitFor(openingsRead, openings, "the consumer to start");
        }

        byte[] payload = new byte[size];
        new Random(1).nextBytes(payload);
        start = System.nanoTime();
        int sent = sendUntil(warmUp, 0, payload);
        printMark(sent);
        sent = sendUntil(seconds, sent, payload);
        printMark(sent);

        waitFor(acknowledged, sent, "acknowledgements");
        sendMarkers(CLOSING, partitions);
        if (fullSpeed) new Thread(this::consume).start();
        waitFor(closingsRead, partitions, "the consumer to reach the end");
        writeSamples(sent);
    }

    /** Sends the records from {@code number} on that are due before the end; returns the next. */
    int sendUntil(double endSeconds, int number, byte[] payload) {
        for (; number < capacity; number++) {
            if ((fullSpeed ? elapsed() : number / rate) >= endSeconds) break;
            while (!fullSpeed && elapsed() < number / rate) {
                LockSupport.parkNanos((long) ((number / rate - elapsed()) * 1e9));
            }
            int sent = number;
            // The producer copies the value before it returns.
            littleEndian(payload).putLong(number);
            send(number, partitionOf(number), payload, () -> {
                acknowledgedMicros[sent] = microsSinceDue(sent);
                acknowledged.incrementAndGet();
            });
        }
        return number;
    }

    void sendMarkers(long marker, int count) {
        byte[] value = littleEndian(new byte[Long.BYTES]).putLong(marker).array();
        var done = new AtomicInteger();
        for (int turn = 0; turn < count; turn++) {
            send(turn, turn % partitions, value, done::incrementAndGet);
        }
        waitFor(done, count, "the acknowledgement of the markers");
    }

    void send(int turn, int partition, byte[] value, Runnable onAcknowledged) {
        producers.get(turn % producers.size()).send(
            new ProducerRecord<>(topic, partition, null, value), (metadata, error) -> {
                if (error != null) die("not delivered: " + error);
                onAcknowledged.run();
            });
    }

    void consume() {
        var consumer = new KafkaConsumer<>(
            Map.<String, Object>of(
                "bootstrap.servers", option("--brokers"), "auto.offset.reset", "none"),
            new ByteArrayDeserializer(), new ByteArrayDeserializer());
        var all = IntStream.range(0, partitions)
            .mapToObj(partition -> new TopicPartition(topic, partition)).toList();
        consumer.assign(all);
        all.forEach(partition -> consumer.seek(partition, 0));
        while (true) consumer.poll(Duration.ofMillis(200)).forEach(this::noteRead);
    }

    void noteRead(ConsumerRecord<byte[], byte[]> record) {
        long number = littleEndian(record.value()).getLong();
        if (number == OPENING) {
            openingsRead.incrementAndGet();
        } else if (number == CLOSING) {
            closingsRead.incrementAndGet();
        } else if (number < 0 || number >= capacity || record.value().length != size
                || record.partition() != partitionOf(number)) {
            die("consumed a record that was not sent to this partition");
        } else if (reads[(int) number]++ == 0) {
            consumedMicros[(int) number] = microsSinceDue(number);
        }
    }

    /** The finalizer of SplitMix64 stands for the hash of a key. */
    int partitionOf(long number) {
        long hash = (number ^ number >>> 30) * 0xbf58476d1ce4e5b9L;
        hash = (hash ^ hash >>> 27) * 0x94d049bb133111ebL;
        return (int) Long.remainderUnsigned(hash ^ hash >>> 31, partitions);
    }

    double elapsed() {
        return (System.nanoTime() - start) / 1e9;
    }

    int microsSinceDue(long number) {
        return fullSpeed ? 1 : (int) Math.max((elapsed() - number / rate) * 1e6, 1);
    }

    /** Fails when the counter has stood still for the timeout. */
    void waitFor(AtomicInteger counter, int count, String what) {
        long timeout = Duration.ofSeconds(Long.parseLong(option("--timeout"))).toNanos();
        long changed = System.nanoTime();
        for (int seen = counter.get(); seen < count; LockSupport.parkNanos(10_000_000)) {
            if (counter.get() > seen) {
                seen = counter.get();
                changed = System.nanoTime();
            }
            if (System.nanoTime() - changed > timeout) die("timed out waiting for " + what);
        }
    }

    void printMark(int sent) {
        System.out.println(String.format(
            Locale.ROOT, "{\"seconds\": %.6f, \"sent\": %d, \"acknowledged\": %d}",
            elapsed(), sent, acknowledged.get()));
    }

    void writeSamples(int count) throws IOException {
        var bytes = ByteBuffer.allocate(3 * Integer.BYTES * count).order(ByteOrder.nativeOrder());
        bytes.asIntBuffer()
            .put(acknowledgedMicros, 0, count).put(consumedMicros, 0, count).put(reads, 0, count);
        Files.write(Path.of(option("--samples")), bytes.array());
    }

    String option(String name) {
        int index = arguments.indexOf(name);
        if (index < 0) die(name + " is missing");
        return arguments.get(index + 1);
    }

    static ByteBuffer littleEndian(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    static void die(String why) {
        System.err.println("KeyedLoad: " + why);
        Runtime.getRuntime().halt(1);
    }
}
