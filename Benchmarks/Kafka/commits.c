// SPDX-License-Identifier: Apache-2.0
//
// `kload commits`: each of --producers consumers, in a thread and a group of its own, commits
// offsets of all partitions, and waits for each response.

#include "kload.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

static pthread_barrier_t initialized;
// The measured time, and the commits that ended in it.
static double start, end;
static _Atomic long count;

static rd_kafka_resp_err_t commit(rd_kafka_t *client, rd_kafka_topic_partition_list_t *offsets) {
    for (int index = 0; index < offsets->cnt; index++)
        offsets->elems[index].offset++;
    return rd_kafka_commit(client, offsets, 0);
}

static void *run_consumer(void *number) {
    char group[64];
    snprintf(group, sizeof group, "kload-%ld", (long)(intptr_t)number);
    rd_kafka_conf_t *config = configure(RD_KAFKA_CONSUMER);
    set(config, "group.id", group);
    set(config, "socket.nagle.disable", "true");
    rd_kafka_t *client = open_client(RD_KAFKA_CONSUMER, config);
    rd_kafka_topic_partition_list_t *offsets = all_partitions(0);
    rd_kafka_resp_err_t error;
    // The first commit waits for the coordinator.
    for (double last = now() + options.timeout; (error = commit(client, offsets));)
        if (now() > last)
            die("no coordinator", rd_kafka_err2str(error));
    // The main thread sets the measured time in between.
    pthread_barrier_wait(&initialized);
    pthread_barrier_wait(&initialized);
    for (double ended = now(); ended < end;) {
        if ((error = commit(client, offsets)))
            die("cannot commit", rd_kafka_err2str(error));
        ended = now();
        count += ended >= start && ended < end;
    }
    rd_kafka_topic_partition_list_destroy(offsets);
    rd_kafka_destroy(client);
    return NULL;
}

void run_commits(void) {
    pthread_t *threads = calloc((size_t)options.producers, sizeof *threads);
    if (!threads)
        die("no memory", "for the threads");
    pthread_barrier_init(&initialized, NULL, (unsigned)options.producers + 1);
    for (intptr_t number = 0; number < options.producers; number++)
        if (pthread_create(&threads[number], NULL, run_consumer, (void *)number) != 0)
            die("no thread", "for a consumer");
    pthread_barrier_wait(&initialized);
    start = now() + options.warm_up, end = start + options.seconds;
    pthread_barrier_wait(&initialized);
    for (int number = 0; number < options.producers; number++)
        pthread_join(threads[number], NULL);
    printf("{\"commits_per_second\": %.1f}\n", (double)count / options.seconds);
    free(threads);
}
