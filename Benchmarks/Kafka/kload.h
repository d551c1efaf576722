// SPDX-License-Identifier: Apache-2.0
//
// The options and helpers that the modes of kload share.

#pragma once

#include <librdkafka/rdkafka.h>
#include <stdbool.h>
#include <stdint.h>

enum { CONFIG_MAX = 64 };

struct options {
    const char *mode, *brokers, *topic, *codec, *acks, *linger, *samples, *read_from;
    const char *config[CONFIG_MAX], *topic_config[CONFIG_MAX];
    int config_count, topic_config_count;
    int64_t records;
    size_t size;
    double rate, warm_up, seconds;
    int timeout, partitions, replicas, producers;
    bool idempotent, check, full_speed;
};

extern struct options options;

_Noreturn void die(const char *what, const char *why);
double now(void);
void sleep_until(double moment);
double cpu_seconds(void);
int compare_doubles(const void *left, const void *right);
char *make_payload(void);

// Splits NAME=VALUE. Returns the name, which the caller frees; the value lies in the same block.
char *split_setting(const char *setting, char **value);
void set(rd_kafka_conf_t *config, const char *name, const char *value);
// The settings that follow from the options, except for those of -X, which open_client adds.
rd_kafka_conf_t *configure(rd_kafka_type_t type);
rd_kafka_t *open_client(rd_kafka_type_t type, rd_kafka_conf_t *config);
// Partitions 0 to options.partitions - 1 of the topic, each at this offset.
rd_kafka_topic_partition_list_t *all_partitions(int64_t offset);

void run_create(void);
void run_offsets(void);
void run_keyed(void);
void run_transactions(void);
void run_commits(void);
