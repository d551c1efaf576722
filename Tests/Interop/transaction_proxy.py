# SPDX-License-Identifier: Apache-2.0
"""A proxy in front of each server, which can delay a request as a network might."""

import contextlib
import socket
import struct
import threading

from kafka_wire import SECONDS

PRODUCE, FETCH, OFFSET_FETCH, OFFSET_FOR_LEADER_EPOCH, END_TXN = 0, 1, 9, 23, 26
CONSUMER_GROUP_HEARTBEAT = 68


def frames(connection):
    """The messages of a connection, each with its size in front."""
    with contextlib.suppress(OSError), connection.makefile("rb") as stream:
        while len(size := stream.read(4)) == 4:
            yield size + stream.read(int.from_bytes(size, "big"))


def hang_up(connection):
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


class Link:
    """A client's connection to the proxy, and the proxy's to the server."""

    def __init__(self, client, server):
        self.client, self.server = client, server
        self.request = None
        self.response = None
        self.unanswered = None  # The correlation id whose response ends the connection instead.
        self.has_ended = threading.Event()


class Proxy:
    """Rewrites addresses, so that clients that start at `kafka` reach no server directly."""

    def __init__(self, servers, hides_v2=False):
        self.replacements = {b"transaction.version": b"transaction.unknown"} if hides_v2 else {}
        self.listeners, self.links, self.threads, self.end_versions = [], [], [], []
        self.drops_ends, self.delays, self.delayed = False, False, None
        self.drops_produce_responses, self.links_at_drop = False, None
        self.before_next = {}  # API key -> function that the next such request waits for
        for server in servers:
            host, port = server.kafka.rsplit(":", 1)
            listener = socket.create_server((host, 0))
            self.listeners.append(listener)
            self.replacements[host.encode() + struct.pack(">i", int(port))] = (
                host.encode() + struct.pack(">i", listener.getsockname()[1]))
            self._spawn(self._accept, listener, (host, int(port)))
        self.kafka = ",".join("{}:{}".format(*one.getsockname()) for one in self.listeners)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for listener in self.listeners:
            hang_up(listener)
        for thread in self.threads[:len(self.listeners)]:
            thread.join()
        connections = [end for link in self.links for end in (link.client, link.server)]
        for connection in connections:
            hang_up(connection)
        for thread in self.threads:
            thread.join()
        for connection in self.listeners + connections:
            connection.close()

    def disconnect(self):
        for link in self.links:
            hang_up(link.client)

    def has_reconnected(self):
        """Whether the client has opened a connection since a response was dropped."""
        return self.links_at_drop is not None and len(self.links) > self.links_at_drop

    def delay_next_end(self):
        """Keeps the next EndTxn, and closes the client's side of its connection only."""
        self.delays, self.delayed = True, None

    def release(self):
        """Delivers the request; returns its error code, or `None` if the server hangs up."""
        link = self.delayed
        assert not link.has_ended.is_set(), "the server has closed the connection already"
        link.server.sendall(link.request)
        assert link.has_ended.wait(SECONDS), "the server neither answers nor hangs up"
        if link.response is None:
            return None
        # The size, the correlation id, the tags of versions from 3 on, and the throttle time.
        version, = struct.unpack_from(">h", link.request, 6)
        return struct.unpack_from(">h", link.response, 12 + (version >= 3))[0]

    def _spawn(self, function, *arguments):
        thread = threading.Thread(target=function, args=arguments, daemon=True)
        thread.start()
        self.threads.append(thread)

    def _accept(self, listener, address):
        while True:
            try:
                client, _ = listener.accept()
            except OSError:
                return
            try:
                link = Link(client, socket.create_connection(address))
            except OSError:
                client.close()
                continue
            self.links.append(link)
            self._spawn(self._pass_requests, link)
            self._spawn(self._pass_responses, link)

    def _pass_requests(self, link):
        with contextlib.suppress(OSError):
            for frame in frames(link.client):
                key, version = struct.unpack_from(">hh", frame, 4)
                if function := self.before_next.pop(key, None):
                    function()
                if key == PRODUCE and self.drops_produce_responses:
                    link.unanswered = link.unanswered or frame[8:12]
                if key == END_TXN:
                    self.end_versions.append(version)
                    if self.drops_ends:
                        continue
                    if self.delays:
                        link.request, self.delays, self.delayed = frame, False, link
                        hang_up(link.client)
                        return
                link.server.sendall(frame)
        hang_up(link.server)

    def _pass_responses(self, link):
        for frame in frames(link.server):
            if link.request and frame[4:8] == link.request[8:12]:
                link.response = frame
                break
            if frame[4:8] == link.unanswered:
                self.links_at_drop = len(self.links)
                break
            for old, new in self.replacements.items():
                frame = frame.replace(old, new)
            with contextlib.suppress(OSError):
                link.client.sendall(frame)
        hang_up(link.client)
        link.has_ended.set()
