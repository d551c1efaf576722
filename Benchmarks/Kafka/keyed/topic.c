// SPDX-License-Identifier: Apache-2.0
//
// `kload create` creates a topic. `kload offsets` waits until all its partitions answer.

#include "../kload.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { METADATA_WAIT_MS = 5000 };
static const double RETRY_SECONDS = 0.02;

static rd_kafka_t *open_admin(void) {
    rd_kafka_conf_t *config = configure(RD_KAFKA_PRODUCER);
    set(config, "allow.auto.create.topics", "false");
    return open_client(RD_KAFKA_PRODUCER, config);
}

// A cluster listens before all its servers have joined.
static void wait_for_servers(rd_kafka_t *client) {
    for (double end = now() + options.timeout; now() < end; sleep_until(now() + RETRY_SECONDS)) {
        const struct rd_kafka_metadata *metadata;
        if (rd_kafka_metadata(client, 1, NULL, &metadata, METADATA_WAIT_MS))
            continue;
        int count = metadata->broker_cnt;
        rd_kafka_metadata_destroy(metadata);
        if (count >= options.replicas)
            return;
    }
    die("cannot create the topic", "fewer servers than replicas");
}

static rd_kafka_NewTopic_t *describe_topic(void) {
    char why[256];
    rd_kafka_NewTopic_t *topic =
        rd_kafka_NewTopic_new(options.topic, options.partitions, options.replicas, why, sizeof why);
    if (!topic)
        die("cannot create the topic", why);
    for (int index = 0; index < options.topic_config_count; index++) {
        char *value, *name = split_setting(options.topic_config[index], &value);
        rd_kafka_NewTopic_set_config(topic, name, value);
        free(name);
    }
    return topic;
}

// Returns the error's message, which the caller frees, or NULL. Sets the error's code.
static char *request_topic(rd_kafka_t *client, rd_kafka_resp_err_t *error) {
    rd_kafka_NewTopic_t *topic = describe_topic();
    rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
    rd_kafka_CreateTopics(client, &topic, 1, NULL, queue);
    rd_kafka_event_t *event = rd_kafka_queue_poll(queue, options.timeout * 1000);
    if (!event || rd_kafka_event_error(event))
        die("cannot create the topic", event ? rd_kafka_event_error_string(event) : "no answer");
    size_t count;
    const rd_kafka_topic_result_t *result =
        rd_kafka_CreateTopics_result_topics(rd_kafka_event_CreateTopics_result(event), &count)[0];
    *error = rd_kafka_topic_result_error(result);
    const char *text = rd_kafka_topic_result_error_string(result);
    char *message = *error ? strdup(text ? text : rd_kafka_err2str(*error)) : NULL;
    rd_kafka_event_destroy(event);
    rd_kafka_queue_destroy(queue);
    rd_kafka_NewTopic_destroy(topic);
    return message;
}

void run_create(void) {
    rd_kafka_t *client = open_admin();
    wait_for_servers(client);
    for (double end = now() + options.timeout;; sleep_until(now() + RETRY_SECONDS)) {
        rd_kafka_resp_err_t error;
        char *message = request_topic(client, &error);
        if (!error)
            break;
        // A server may be listed before it can take replicas.
        if (error != RD_KAFKA_RESP_ERR_INVALID_REPLICATION_FACTOR || now() > end)
            die("cannot create the topic", message);
        free(message);
    }
    puts("{}");
    rd_kafka_destroy(client);
}

// The sum of the first offsets or of the end offsets, once every partition has answered.
static int64_t sum_of_offsets(rd_kafka_t *client, int64_t which) {
    for (double end = now() + options.timeout;; sleep_until(now() + RETRY_SECONDS)) {
        rd_kafka_topic_partition_list_t *list = all_partitions(which);
        rd_kafka_resp_err_t error = rd_kafka_offsets_for_times(client, list, METADATA_WAIT_MS);
        int64_t sum = 0;
        for (int index = 0; index < list->cnt && !error; index++) {
            error = list->elems[index].err;
            if (!error && list->elems[index].offset < 0)
                error = RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE;
            sum += list->elems[index].offset;
        }
        rd_kafka_topic_partition_list_destroy(list);
        if (!error)
            return sum;
        if (now() > end)
            die("not all partitions answer", rd_kafka_err2str(error));
    }
}

void run_offsets(void) {
    double start = now();
    rd_kafka_t *client = open_admin();
    int64_t ends = sum_of_offsets(client, RD_KAFKA_OFFSET_END);
    double seconds = now() - start;
    printf("{\"written\": %" PRId64 ", \"deleted\": %" PRId64 ", \"seconds\": %.6f}\n", ends,
           sum_of_offsets(client, RD_KAFKA_OFFSET_BEGINNING), seconds);
    rd_kafka_destroy(client);
}
