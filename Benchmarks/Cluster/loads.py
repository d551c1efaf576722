# SPDX-License-Identifier: Apache-2.0
"""Clients that write small records to one partition all the time, each with its default settings.

Each record holds the time at which it was sent. The clients report the records that they gave up.
"""

import asyncio
import bisect
import logging
import pathlib
import subprocess
import sys
import threading
import time

import aiokafka
import confluent_kafka
import grpc
import kafka

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "Tests" / "Interop"))

from clients import Client  # noqa: E402

PAUSE = 0.005
# A client's lines about lost connections are no failures.
SILENT = logging.getLogger("silent")
SILENT.addHandler(logging.NullHandler())
SILENT.propagate = False
logging.getLogger("kafka").setLevel(logging.CRITICAL)
logging.getLogger("aiokafka").setLevel(logging.CRITICAL)


class Load:
    """A client in a thread of its own, until it is ended."""

    # Whether it notes answers as they come.
    tells = True

    def __init__(self, cluster, topic):
        self.cluster = cluster
        self.topic = topic
        self.began = 0  # the first connections are made before
        self.answers = []  # (when it was sent, when it was acknowledged)
        self.failures = []
        self.count = 0
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def values(self):
        while not self.stopped.wait(PAUSE):
            self.count += 1
            yield time.time()

    def end(self):
        self.stopped.set()
        self.thread.join(120)
        if self.thread.is_alive():
            self.failures.append("the client hangs")

    def pause_after(self, moment):
        """Seconds from a moment until a record that was sent later is acknowledged."""
        later = [answered for sent, answered in list(self.answers) if sent >= moment]
        return min(later) - moment if later else None

    def longest_wait(self):
        """Seconds that a record waited for its acknowledgement at most."""
        return max((answered - sent for sent, answered in self.answers if sent >= self.began),
                   default=0)


def end(clients):
    for client in clients:
        client.stopped.set()
    for client in clients:
        client.end()


class Librdkafka(Load):
    name = "librdkafka"

    def producer(self):
        return confluent_kafka.Producer({"bootstrap.servers": self.cluster.kafka}, logger=SILENT)

    def run(self):
        client = self.producer()
        for sent in self.values():
            client.produce(self.topic, f"{self.name} {sent}", partition=0,
                           on_delivery=lambda error, _, sent=sent: self.note(error, sent))
            client.poll(0)
        if client.flush(60):
            self.failures.append("not all records were answered")

    def note(self, error, sent):
        if error:
            self.failures.append(str(error))
        else:
            self.answers.append((sent, time.time()))


class AllConnections(Librdkafka):
    """librdkafka with a connection to every server, so it asks for a new leader at once."""

    name = "librdkafka-dense"

    def producer(self):
        settings = {"bootstrap.servers": self.cluster.kafka, "enable.sparse.connections": False}
        return confluent_kafka.Producer(settings, logger=SILENT)


class Idempotent(Librdkafka):
    """librdkafka with idempotence and `linger.ms=0`. Its debug log is kept with the servers' logs."""

    name = "idempotent"

    def producer(self):
        settings = {
            "bootstrap.servers": self.cluster.kafka, "enable.idempotence": True, "linger.ms": 0}
        if not self.cluster.logs:
            return confluent_kafka.Producer(settings, logger=SILENT)
        pathlib.Path(self.cluster.logs).mkdir(exist_ok=True)
        handler = logging.FileHandler(pathlib.Path(self.cluster.logs) / "librdkafka.log")
        handler.setFormatter(logging.Formatter("%(created).3f %(message)s"))
        logger = logging.Logger(self.name)
        logger.addHandler(handler)
        return confluent_kafka.Producer(
            {**settings, "debug": "broker,topic,metadata,eos"}, logger=logger)


class KafkaPython(Load):
    name = "kafka-python"

    def run(self):
        client = kafka.KafkaProducer(bootstrap_servers=self.cluster.kafka.split(","))
        for sent in self.values():
            future = client.send(self.topic, f"{self.name} {sent}".encode(), partition=0)
            future.add_callback(lambda _, sent=sent: self.answers.append((sent, time.time())))
            future.add_errback(lambda error: self.failures.append(repr(error)))
        client.flush(60)
        client.close(timeout=60)


class AioKafka(Load):
    name = "aiokafka"

    def run(self):
        asyncio.run(self.send())

    async def send(self):
        client = aiokafka.AIOKafkaProducer(bootstrap_servers=self.cluster.kafka)
        await client.start()
        sent = []
        while not self.stopped.is_set():
            await asyncio.sleep(PAUSE)
            self.count += 1
            moment = time.time()
            sent.append(await client.send(self.topic, f"{self.name} {moment}".encode(), partition=0))
            sent[-1].add_done_callback(lambda future, moment=moment: self.note(future, moment))
        await asyncio.wait(sent, timeout=60)
        await client.stop()

    def note(self, future, moment):
        if future.cancelled() or future.exception():
            self.failures.append("cancelled" if future.cancelled() else repr(future.exception()))
        else:
            self.answers.append((moment, time.time()))


class Probe(Load):
    """One gRPC call after the other at a server that passes them on, repeated without a pause.

    So it shows for how long the partition takes no records, whatever pauses clients make.
    """

    name = "probe"

    def __init__(self, cluster, topic, server):
        self.server = server
        super().__init__(cluster, topic)

    def run(self):
        with grpc.insecure_channel(self.server.address) as channel:
            client = Client(channel)
            for sent in self.values():
                while not self.stopped.is_set():
                    try:
                        client.produce(self.topic, [f"{self.name} {sent}".encode()], timeout=10)
                        self.answers.append((sent, time.time()))
                        break
                    except grpc.RpcError as error:
                        if error.code() != grpc.StatusCode.UNAVAILABLE:
                            return self.failures.append(repr(error))

    def longest_after(self, moment):
        """The longest time between two answers, from the last one before a moment on."""
        times = [answered for _, answered in self.answers]
        times = times[max(0, bisect.bisect(times, moment) - 1):]
        return max((later - earlier for earlier, later in zip(times, times[1:])), default=None)


class Cordwood(Load):
    """`cordwood produce`, which sends a batch once the one before is acknowledged."""

    name = "cordwood"
    tells = False

    def run(self):
        program = next(iter(self.cluster.servers.values())).binary
        client = subprocess.Popen(
            [program, "produce", self.topic, "-p", "0", "--server", self.cluster.grpc],
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        try:
            for sent in self.values():
                client.stdin.write(f"{self.name} {sent}\n".encode())
                client.stdin.flush()
            said = client.communicate(timeout=60)[1]
        except (OSError, subprocess.TimeoutExpired) as error:
            client.kill()
            said = client.communicate()[1] + repr(error).encode()
            self.failures.append(said.decode())
        if client.returncode != 0:
            self.failures.append(said.decode())


class Java(Load):
    """A program of its own, which needs the jars of Kafka's Java client."""

    name = "java"
    classpath = ""

    def run(self):
        program = pathlib.Path(__file__).with_name("JavaLoad.java")
        with subprocess.Popen(
                ["java", "-cp", self.classpath, program, self.cluster.kafka, self.topic],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                text=True) as client:
            ender = threading.Thread(target=self.end_after_stop, args=[client])
            ender.start()
            for line in client.stdout:
                self.count += 1
                if line.startswith("error"):
                    self.failures.append(line.strip())
                else:
                    sent, answered = line.split()
                    self.answers.append((int(sent) / 1000, int(answered) / 1000))
            self.stopped.set()
            ender.join()
        if client.returncode != 0:
            self.failures.append(f"java ended with {client.returncode}")

    def end_after_stop(self, client):
        self.stopped.wait()
        client.stdin.close()


def read_answers(cluster, topic, rounds):
    """Finds the answers of `cordwood produce` in the partition, for clients that ran in turn.

    Takes the time at which the server appended the next batch as that of the answer.
    """
    found = [(float(value.split()[1]), stored / 1000) for value, stored in records(cluster, topic)
             if value.startswith(Cordwood.name)]
    times = sorted({stored for _, stored in found})
    answers = []
    for sent, stored in found:
        next_one = bisect.bisect_right(times, stored)
        if next_one < len(times):
            answers.append((sent, times[next_one]))
    for clients in rounds:
        for client in clients:
            if not client.tells:
                client.answers = answers


def records(cluster, topic):
    """The records of the partition, each with the time in milliseconds at which it was appended."""
    client = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.kafka, "group.id": "none", "enable.auto.commit": False,
        "enable.partition.eof": True})
    client.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    while True:
        message = client.poll(10)
        if message is None or message.error():
            break
        yield message.value().decode(), message.timestamp()[1]
    client.close()
