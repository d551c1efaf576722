// SPDX-License-Identifier: Apache-2.0
//
// `kload keyed`: the keyed load with librdkafka. clients.py describes the load and its output.

#include "../kload.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { OPENING = -1, CLOSING = -2, FULL_SPEED_RECORDS_MAX = 1 << 24, POLL_MS = 200 };
static const double RETRY_SECONDS = 0.001;

static rd_kafka_topic_t **topics;  // One for each producer.
static int64_t capacity;
static double start;  // Set before the first numbered record is sent.
// By record number. The producers' threads write the first; the consumer's writes the others.
static int32_t *acknowledged_us, *consumed_us, *reads;
static _Atomic int64_t acknowledged, markers_acknowledged, openings_read, closings_read;

static void *allocate(int64_t count, size_t size) {
    void *memory = calloc((size_t)count, size);
    if (!memory)
        die("no memory", strerror(errno));
    return memory;
}

static void spawn(void *(*body)(void *), void *argument) {
    pthread_t thread;
    int error = pthread_create(&thread, NULL, body, argument);
    if (error)
        die("no thread", strerror(error));
}

// The finalizer of SplitMix64 stands for the hash of a key.
static int32_t partition_of(int64_t number) {
    uint64_t hash = (uint64_t)number;
    hash = (hash ^ hash >> 30) * 0xbf58476d1ce4e5b9u;
    hash = (hash ^ hash >> 27) * 0x94d049bb133111ebu;
    return (int32_t)((hash ^ hash >> 31) % (uint64_t)options.partitions);
}

static double due(int64_t number) {
    return start + (double)number / options.rate;
}

static int32_t microseconds_since_due(int64_t number) {
    return options.full_speed ? 1 : (int32_t)fmin(fmax((now() - due(number)) * 1e6, 1), INT32_MAX);
}

static int64_t number_of(const rd_kafka_message_t *message) {
    int64_t number = INT64_MIN;
    if (message->len >= sizeof number)
        memcpy(&number, message->payload, sizeof number);
    return number;
}

static void on_delivery(rd_kafka_t *client, const rd_kafka_message_t *message, void *opaque) {
    (void)client, (void)opaque;
    if (message->err)
        die("not delivered", rd_kafka_err2str(message->err));
    int64_t number = number_of(message);
    if (number < 0) {
        markers_acknowledged++;
        return;
    }
    acknowledged_us[number] = microseconds_since_due(number);
    acknowledged++;
}

static void *poll_reports(void *client) {
    for (;;)
        rd_kafka_poll(client, POLL_MS);
    return NULL;
}

static void open_producers(void) {
    topics = allocate(options.producers, sizeof *topics);
    for (int index = 0; index < options.producers; index++) {
        rd_kafka_conf_t *config = configure(RD_KAFKA_PRODUCER);
        // As much as the Java client buffers.
        set(config, "queue.buffering.max.kbytes", "32768");
        rd_kafka_conf_set_dr_msg_cb(config, on_delivery);
        rd_kafka_t *client = open_client(RD_KAFKA_PRODUCER, config);
        topics[index] = rd_kafka_topic_new(client, options.topic, NULL);
        if (!topics[index])
            die("no topic", rd_kafka_err2str(rd_kafka_last_error()));
        spawn(poll_reports, client);
    }
}

static void note_read(const rd_kafka_message_t *message) {
    int64_t number = number_of(message);
    if (number == OPENING) {
        openings_read++;
    } else if (number == CLOSING) {
        closings_read++;
    } else if (number < 0 || number >= capacity || message->len != options.size ||
               message->partition != partition_of(number)) {
        die("consumed a record that was not sent to this partition", options.topic);
    } else if (reads[number]++ == 0) {
        consumed_us[number] = microseconds_since_due(number);
    }
}

static void *consume(void *unused) {
    rd_kafka_conf_t *config = configure(RD_KAFKA_CONSUMER);
    if (options.read_from)
        set(config, "bootstrap.servers", options.read_from);
    set(config, "enable.partition.eof", "false");
    // With a full queue the client pauses for a second, which would slow down the check.
    set(config, "queued.max.messages.kbytes", "1048576");
    rd_kafka_t *client = open_client(RD_KAFKA_CONSUMER, config);
    rd_kafka_poll_set_consumer(client);
    rd_kafka_topic_partition_list_t *list = all_partitions(RD_KAFKA_OFFSET_BEGINNING);
    rd_kafka_resp_err_t error = rd_kafka_assign(client, list);
    rd_kafka_topic_partition_list_destroy(list);
    if (error)
        die("cannot read", rd_kafka_err2str(error));
    for (;;) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(client, POLL_MS);
        if (!message)
            continue;
        if (message->err)
            die("cannot read", rd_kafka_message_errstr(message));
        note_read(message);
        rd_kafka_message_destroy(message);
    }
    return unused;
}

// A full queue drains or fails within the client's delivery timeout, which ends the program.
static void send_value(int64_t turn, int32_t partition, void *value, size_t size) {
    while (rd_kafka_produce(topics[turn % options.producers], partition, RD_KAFKA_MSG_F_COPY, value,
                            size, NULL, 0, NULL) != 0) {
        if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL)
            die("cannot produce", rd_kafka_err2str(rd_kafka_last_error()));
        sleep_until(now() + RETRY_SECONDS);
    }
}

// Fails when the counter has stood still for the timeout.
static void wait_for(_Atomic int64_t *counter, int64_t count, const char *what) {
    double end = now() + options.timeout;
    for (int64_t seen = *counter; seen < count; sleep_until(now() + 10 * RETRY_SECONDS)) {
        if (*counter > seen)
            seen = *counter, end = now() + options.timeout;
        if (now() > end)
            die("timed out waiting for", what);
    }
}

static void send_markers(int64_t marker, int count) {
    markers_acknowledged = 0;
    for (int turn = 0; turn < count; turn++)
        send_value(turn, turn % options.partitions, &marker, sizeof marker);
    wait_for(&markers_acknowledged, count, "the acknowledgement of the markers");
}

static void print_mark(int64_t sent) {
    printf("{\"seconds\": %.6f, \"sent\": %" PRId64 ", \"acknowledged\": %" PRId64 "}\n",
           now() - start, sent, (int64_t)acknowledged);
    fflush(stdout);
}

// Sends the records from `number` on that are due before `seconds`; returns the next number.
static int64_t send_until(double seconds, int64_t number, char *payload) {
    for (; number < capacity; number++) {
        if ((options.full_speed ? now() : due(number)) >= start + seconds)
            break;
        if (!options.full_speed && due(number) > now())
            sleep_until(due(number));
        memcpy(payload, &number, sizeof number);
        send_value(number, partition_of(number), payload, options.size);
    }
    return number;
}

static void write_samples(size_t count) {
    FILE *file = fopen(options.samples, "wb");
    int32_t *columns[] = {acknowledged_us, consumed_us, reads};
    for (size_t index = 0; index < sizeof columns / sizeof *columns; index++)
        if (!file || fwrite(columns[index], sizeof(int32_t), count, file) != count)
            die(options.samples, strerror(errno));
    if (fclose(file) != 0)
        die(options.samples, strerror(errno));
}

void run_keyed(void) {
    if (!options.samples)
        die("keyed", "--samples is missing");
    double seconds = options.warm_up + options.seconds;
    capacity = options.full_speed ? FULL_SPEED_RECORDS_MAX : (int64_t)(seconds * options.rate) + 1;
    acknowledged_us = allocate(capacity, sizeof(int32_t));
    consumed_us = allocate(capacity, sizeof(int32_t));
    reads = allocate(capacity, sizeof(int32_t));
    char *payload = make_payload();

    open_producers();
    int openings = options.partitions > options.producers ? options.partitions : options.producers;
    send_markers(OPENING, openings);
    if (!options.full_speed) {
        spawn(consume, NULL);
        wait_for(&openings_read, openings, "the consumer to start");
    }

    start = now();
    int64_t sent = send_until(options.warm_up, 0, payload);
    print_mark(sent);
    sent = send_until(seconds, sent, payload);
    print_mark(sent);

    wait_for(&acknowledged, sent, "acknowledgements");
    send_markers(CLOSING, options.partitions);
    if (options.full_speed)
        spawn(consume, NULL);
    wait_for(&closings_read, options.partitions, "the consumer to reach the end");
    write_samples((size_t)sent);
    // The clients' threads are still running, so exit handlers must not.
    _Exit(0);
}
