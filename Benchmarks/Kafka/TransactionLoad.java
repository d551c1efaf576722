// SPDX-License-Identifier: Apache-2.0

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The load of `kload transactions` with Kafka's Java client, with the same options and output. */
public final class TransactionLoad {
    private static final Map<String, String> OPTIONS = new HashMap<>();
    private static final List<Long> LATENCIES = Collections.synchronizedList(new ArrayList<>());
    // The measured time, which is set once all producers have committed.
    private static volatile long start = Long.MAX_VALUE;
    private static volatile long end = Long.MAX_VALUE;

    public static void main(String[] arguments) throws InterruptedException {
        for (int index = 0; index < arguments.length; index += 2) {
            OPTIONS.put(arguments[index], arguments[index + 1]);
        }
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var initialized = new CountDownLatch(count("--producers"));
        var threads = new ArrayList<Thread>();
        for (int number = 0; number < count("--producers"); number++) {
            String id = "java-" + number;
            threads.add(new Thread(() -> produce(id, initialized)));
        }
        threads.forEach(Thread::start);
        initialized.await();
        Thread.sleep((long) (seconds("--warm-up") * 1e3));
        double cpu = cpuSeconds();
        start = System.nanoTime();
        end = start + (long) (seconds("--seconds") * 1e9);
        Thread.sleep((long) (seconds("--seconds") * 1e3));
        cpu = cpuSeconds() - cpu;
        for (Thread thread : threads) {
            thread.join();
        }
        Collections.sort(LATENCIES);
        System.out.printf(Locale.ROOT,
            "{\"transactions_per_second\": %.1f, \"p50_us\": %.1f, \"p99_us\": %.1f, "
                + "\"client_cpu_seconds\": %.3f}%n",
            LATENCIES.size() / seconds("--seconds"), quantile(0.5), quantile(0.99), cpu);
    }

    private static void produce(String id, CountDownLatch initialized) {
        // A commit sends the records without waiting for linger.ms.
        Map<String, Object> settings =
            Map.of("bootstrap.servers", OPTIONS.get("--brokers"), "transactional.id", id);
        var bytes = new ByteArraySerializer();
        String topic = OPTIONS.get("--topic");
        byte[] value = new byte[count("--size")];
        int records = count("--records");
        int partitions = count("--partitions");
        try (var producer = new KafkaProducer<>(settings, bytes, bytes)) {
            producer.initTransactions();
            for (boolean isFirst = true; System.nanoTime() < end; isFirst = false) {
                producer.beginTransaction();
                for (int number = 0; number < records; number++) {
                    producer.send(new ProducerRecord<>(topic, number % partitions, null, value));
                }
                long began = System.nanoTime();
                producer.commitTransaction();
                long ended = System.nanoTime();
                if (isFirst) {
                    initialized.countDown();
                } else if (ended >= start && ended < end) {
                    LATENCIES.add(ended - began);
                }
            }
        }
    }

    private static int count(String option) {
        return Integer.parseInt(OPTIONS.get(option));
    }

    private static double seconds(String option) {
        return Double.parseDouble(OPTIONS.get(option));
    }

    private static double cpuSeconds() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos() / 1e9;
    }

    /** In microseconds. */
    private static double quantile(double part) {
        int rank = (int) Math.ceil(part * LATENCIES.size());
        return rank == 0 ? 0 : LATENCIES.get(rank - 1) / 1e3;
    }
}
