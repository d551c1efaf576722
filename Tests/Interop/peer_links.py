# SPDX-License-Identifier: Apache-2.0
"""A proxy in front of each server's peer port, which can cut links or lose large packets."""

import contextlib
import socket
import struct
import threading

from transaction_proxy import hang_up

# A connection begins with the header of a frame and a hello, which has the dialler's number.
DIALLER = struct.Struct(">9x25xI")
MTU = 1500


class PeerLinks:
    """Makes servers that have not started yet advertise the proxy's addresses."""

    def __init__(self, servers):
        self.lock = threading.Lock()
        self.cuts = set()  # (dialler, receiver)
        self.small_mtu = None  # The server whose links lose packets above `mtu`.
        self.mtu = MTU
        self.sockets = []  # ((dialler, receiver), socket)
        self.listeners, self.acceptors, self.threads = [], [], []
        for number, server in servers.items():
            host, port = server.settings["listen.peers.address"].rsplit(":", 1)
            listener = socket.create_server((host, 0))
            self.listeners.append(listener)
            server.settings["listen.peers.advertise"] = f"{host}:{listener.getsockname()[1]}"
            self.acceptors.append(spawn(self._accept, listener, number, (host, int(port))))

    def close(self):
        """Call it once the servers have ended, which ends their connections."""
        for listener in self.listeners:
            hang_up(listener)
        for thread in self.acceptors:
            thread.join()
        for thread in self.threads:
            thread.join()
        for listener in self.listeners:
            listener.close()

    def cut(self, *pairs):
        """Closes and refuses the connections from diallers to receivers; heals all others."""
        with self.lock:
            self.cuts = set(pairs)
            for pair, connection in self.sockets:
                if pair in self.cuts:
                    hang_up(connection)

    def _accept(self, listener, number, address):
        with contextlib.suppress(OSError):
            while True:
                self.threads.append(spawn(self._serve, listener.accept()[0], number, address))

    def _serve(self, dialler, number, address):
        with contextlib.suppress(OSError, struct.error), dialler:
            hello = dialler.recv(DIALLER.size, socket.MSG_WAITALL)
            pair = (*DIALLER.unpack(hello), number)
            with socket.create_connection(address) as receiver:
                with self.lock:
                    if pair in self.cuts:
                        return
                    self.sockets.append((pair, dialler))
                receiver.sendall(hello)
                answers = spawn(self._copy, receiver, dialler, pair)
                self._copy(dialler, receiver, pair)
                answers.join()

    def _copy(self, source, target, pair):
        """Copies until either side closes, and then ends both.

        TCP delivers nothing after a packet that never arrives.
        """
        is_stuck = False
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                is_stuck = is_stuck or (self.small_mtu in pair and len(data) > self.mtu)
                if not is_stuck:
                    target.sendall(data)
        hang_up(source)
        hang_up(target)


def spawn(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread
