# SPDX-License-Identifier: Apache-2.0
"""A client of HTTP/2 made of bytes, which sends and sees single frames (RFC 9113)."""

import socket
import struct

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 2, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
CANCEL = struct.pack(">I", 8)


class Connection:
    """One connection; gRPC calls are its odd streams."""

    def __init__(self, address, seconds=20):
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)), timeout=seconds)
        self.received = b""
        self.last = -1
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Room for all that the server sends, since none is given back.
        room = frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
        self.socket.sendall(PREFACE + frame(SETTINGS) + room)

    def send(self, *frames):
        self.socket.sendall(b"".join(frames))

    def call(self, method, *messages, ends=False):
        """Begins a call of log.v1.Log, and gives its stream."""
        self.last += 2
        frames = [frame(HEADERS, END_HEADERS, self.last, headers("/log.v1.Log/" + method))]
        frames += [message(self.last, content) for content in messages]
        if ends:
            frames.append(frame(DATA, END_STREAM, self.last))
        self.send(*frames)
        return self.last

    def receive(self):
        """The next frame as (type, flags, stream, payload); `None` at the end."""
        while len(self.received) < 9 or len(self.received) < 9 + self._length():
            piece = self.socket.recv(65536)
            if not piece:
                return None
            self.received += piece
        end = 9 + self._length()
        kind, flags, stream = struct.unpack(">BBI", self.received[3:9])
        payload, self.received = self.received[9:end], self.received[end:]
        return kind, flags, stream, payload

    def expect(self, kind, stream=0, flags=0):
        """Reads up to a frame of a kind with these flags, past others but the connection's end."""
        while True:
            found = self.receive()
            assert found is not None, "the server closed the connection"
            if found[0] == kind and found[2] == stream and found[1] & flags == flags:
                return found[3]
            assert found[0] != GOAWAY, f"the server ended the connection: {found}"

    def close(self):
        self.socket.close()

    def _length(self):
        return int.from_bytes(self.received[:3], "big")


def frame(kind, flags=0, stream=0, payload=b""):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def message(stream, content):
    """A gRPC message."""
    return frame(DATA, 0, stream, b"\0" + struct.pack(">I", len(content)) + content)


def headers(path):
    """The fields of a gRPC request as literals that are neither indexed nor packed (RFC 7541 6.2.2)."""
    fields = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "a",
              "content-type": "application/grpc", "te": "trailers"}
    texts = [text.encode() for pair in fields.items() for text in pair]
    lengths = [bytes([len(text)]) + text for text in texts]
    return b"".join(b"\0" + name + value for name, value in zip(lengths[::2], lengths[1::2]))


def calls(data):
    """Whether a client's bytes have the beginning of a call."""
    place = len(PREFACE)
    while place + 9 <= len(data):
        if data[place + 3] == HEADERS:
            return True
        place += 9 + int.from_bytes(data[place:place + 3], "big")
    return False
