// SPDX-License-Identifier: Apache-2.0
//
// `kload transactions`: each producer, in a thread of its own, commits one transaction after the
// other. A transaction has --records records, which go to the partitions in turn. The commit
// follows the last record at once, so its latency includes the delivery of the records.

#include "kload.h"

#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { COMMITS_PER_SECOND_MAX = 100000 };

static pthread_barrier_t initialized;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
// The measured time, and the latencies of the commits that ended in it.
static double start, end, *latencies;
static size_t count, capacity;

static void require(rd_kafka_error_t *error, const char *what) {
    if (error)
        die(what, rd_kafka_error_string(error));
}

static rd_kafka_t *open_producer(intptr_t number) {
    char id[64];
    snprintf(id, sizeof id, "kload-%ld", (long)number);
    rd_kafka_conf_t *config = configure(RD_KAFKA_PRODUCER);
    set(config, "enable.idempotence", "true");
    set(config, "transactional.id", id);
    rd_kafka_t *client = open_client(RD_KAFKA_PRODUCER, config);
    require(rd_kafka_init_transactions(client, options.timeout * 1000), "cannot initialize");
    return client;
}

// Returns the moment at which the commit began.
static double transact(rd_kafka_t *client, rd_kafka_topic_t *topic, char *payload) {
    require(rd_kafka_begin_transaction(client), "cannot begin");
    for (int64_t number = 0; number < options.records; number++)
        if (rd_kafka_produce(topic, (int32_t)(number % options.partitions), 0, payload,
                             options.size, NULL, 0, NULL) != 0)
            die("cannot produce", rd_kafka_err2str(rd_kafka_last_error()));
    double began = now();
    require(rd_kafka_commit_transaction(client, -1), "cannot commit");
    return began;
}

static void *run_producer(void *number) {
    rd_kafka_t *client = open_producer((intptr_t)number);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, options.topic, NULL);
    if (!topic)
        die("no topic", rd_kafka_err2str(rd_kafka_last_error()));
    char *payload = make_payload();
    // The first transaction waits for metadata and connections.
    transact(client, topic, payload);
    // The main thread sets the measured time in between.
    pthread_barrier_wait(&initialized);
    pthread_barrier_wait(&initialized);
    while (now() < end) {
        double began = transact(client, topic, payload), ended = now();
        pthread_mutex_lock(&lock);
        if (ended >= start && ended < end && count < capacity)
            latencies[count++] = ended - began;
        pthread_mutex_unlock(&lock);
    }
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(client);
    free(payload);
    return NULL;
}

static double quantile_us(double part) {
    return count == 0 ? 0 : latencies[(size_t)ceil(part * (double)count) - 1] * 1e6;
}

void run_transactions(void) {
    capacity = (size_t)ceil(options.seconds * COMMITS_PER_SECOND_MAX);
    latencies = calloc(capacity, sizeof *latencies);
    pthread_t *threads = calloc((size_t)options.producers, sizeof *threads);
    if (!latencies || !threads)
        die("no memory", "for the latencies");
    pthread_barrier_init(&initialized, NULL, (unsigned)options.producers + 1);
    for (intptr_t number = 0; number < options.producers; number++)
        if (pthread_create(&threads[number], NULL, run_producer, (void *)number) != 0)
            die("no thread", "for a producer");
    pthread_barrier_wait(&initialized);
    start = now() + options.warm_up, end = start + options.seconds;
    pthread_barrier_wait(&initialized);
    sleep_until(start);
    double cpu = cpu_seconds();
    sleep_until(end);
    cpu = cpu_seconds() - cpu;
    for (int number = 0; number < options.producers; number++)
        pthread_join(threads[number], NULL);
    qsort(latencies, count, sizeof *latencies, compare_doubles);
    printf("{\"transactions_per_second\": %.1f, \"p50_us\": %.1f, \"p99_us\": %.1f, "
           "\"client_cpu_seconds\": %.3f}\n",
           (double)count / options.seconds, quantile_us(0.5), quantile_us(0.99), cpu);
    free(threads);
    free(latencies);
}
