# SPDX-License-Identifier: Apache-2.0
"""Group members in separate processes, which append to one file that orders their events.

Run as a program, this is a librdkafka member with the output of `cordwood group consume`.
"""

import os
import subprocess
import sys

from confluent_kafka import Consumer

from server import environment, eventually


class Journal:
    """Lines such as `a: assigned orders:0,1` and `a: record orders:0 17`."""

    def __init__(self, binary, path):
        self.binary, self.path, self.members = binary, path, {}
        self.file = open(path, "ab", buffering=0)

    def swift(self, name, servers, *arguments):
        return self._start(name, self.binary, "group", "consume", *arguments, "--server", servers,
                           "--client-id", name, "-f", name + r": record %t:%p %o\n")

    def librdkafka(self, name, servers, group, topic, protocol="consumer"):
        return self._start(name, sys.executable, __file__, name, servers, group, topic, protocol)

    def _start(self, name, *command):
        self.members[name] = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command], stdin=subprocess.DEVNULL,
            stdout=self.file, stderr=self.file, env=environment({}))
        return self.members[name]

    def kill(self, name):
        process = self.members.pop(name)
        process.kill()
        process.wait()
        self.file.write(f"\n{name}: killed\n".encode())

    def stop(self, name):
        # The member leaves before it exits, so its successor can appear at any time from here on.
        self.file.write(f"{name}: stopping\n".encode())
        self.members[name].terminate()
        assert self.members[name].wait(60) == 0, self.notices()
        del self.members[name]

    def close(self):
        for name in list(self.members):
            self.kill(name)
        self.file.close()

    def lines(self):
        return self.path.read_text().split("\n")[:-1]

    def notices(self):
        return "\n".join(line for line in self.lines() if ": record " not in line)

    def replay(self):
        """The partitions' owners, and the records read. Fails if a partition had two owners."""
        owners, records, stopping = {}, [], set()
        for line in self.lines():
            name, _, rest = line.partition(": ")
            event, *words = rest.split(" ")
            if event == "record":
                assert owners.get(words[0]) == name, f"{line}: not the owner\n{self.notices()}"
                records.append((words[0], int(words[1])))
            elif event in ("stopping", "killed"):
                stopping.add(name)
            elif event == "assigned":
                for partition in partitions_in(words):
                    assert partition not in owners or owners[partition] in stopping, (
                        f"{line}: {owners[partition]} owns {partition}\n{self.notices()}")
                    owners[partition] = name
            elif event in ("revoked", "lost"):
                for partition in partitions_in(words):
                    assert owners.pop(partition) == name, f"{line}\n{self.notices()}"
        return owners, records

    def wait(self, condition, what):
        """Waits for a condition of the owners and records, while all members must keep running."""
        def holds():
            assert all(member.poll() is None for member in self.members.values()), self.notices()
            return condition(*self.replay())
        eventually(holds, 120, what)

    def wait_for_shares(self, **counts):
        expected = sorted(name for name, count in counts.items() for _ in range(count))
        self.wait(lambda owners, _: sorted(owners.values()) == expected, f"the shares {counts}")

    def wait_for_records(self, expected):
        self.wait(lambda _, records: set(expected) <= set(records), "that all records are read")


def partitions_in(words):
    return [f"{topic}:{number}" for topic, numbers in (word.split(":") for word in words)
            for number in numbers.split(",")]


def consume(name, servers, group, topic, protocol):
    def say(*words):
        os.write(1, f"{name}: {' '.join(words)}\n".encode())

    def notice(event):
        return lambda _, partitions: say(event, *(f"{topic}:{p.partition}" for p in partitions))

    consumer = Consumer({
        "bootstrap.servers": servers, "group.id": group, "group.protocol": protocol,
        "client.id": name, "auto.offset.reset": "earliest", "enable.auto.offset.store": False,
        "auto.commit.interval.ms": 500, "reconnect.backoff.max.ms": 500, "log_level": 0})
    consumer.subscribe(
        [topic], on_assign=notice("assigned"), on_revoke=notice("revoked"), on_lost=notice("lost"))
    while True:
        message = consumer.poll(0.2)
        if message is not None and not message.error():
            say("record", f"{topic}:{message.partition()}", str(message.offset()))
            consumer.store_offsets(message)


if __name__ == "__main__":
    consume(*sys.argv[1:])
