# SPDX-License-Identifier: Apache-2.0
"""Stands in for DNS, kube-proxy and load balancers, from Services and their EndpointSlices."""

import contextlib
import select
import socket
import threading

from chart import NAMESPACE


class Forwarder:
    """Passes each TCP connection to the next of its targets."""

    def __init__(self, address, targets=()):
        self.targets = list(targets)
        self.listener = socket.create_server(address)
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def _accept(self):
        count = 0
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                count += 1
                if targets := self.targets:
                    threading.Thread(target=relay, args=(client, targets[count % len(targets)]),
                                     daemon=True).start()
                else:
                    client.close()


def relay(client, target):
    with contextlib.suppress(OSError), client, socket.create_connection(target, 30) as server:
        while True:
            for source in select.select([client, server], [], [])[0]:
                if not (data := source.recv(1 << 16)):
                    return
                (server if source is client else client).sendall(data)


class Services:
    """The names and the forwarded ports of a namespace. A load balancer has its Service's IP."""

    def __init__(self, site):
        self.site = site
        self.forwarders = {}
        self.is_dns_stale = False
        self.is_client_outside = False

    def sync(self, services, slices):
        inner, outer, routes = [], [], {}
        for service in services:
            metadata, spec = service["metadata"], service["spec"]
            name = f"{metadata['name']}.{NAMESPACE}.svc.cluster.local"
            ready = list(ready_endpoints(metadata["name"], slices))
            if spec["clusterIP"] == "None":
                for host, address, _ in ready:
                    inner += [(name, address), (f"{host}.{name}", address)]
                continue
            inner.append((name, spec["clusterIP"]))
            if spec["type"] == "LoadBalancer":
                outer.append((metadata["annotations"]["external-dns.alpha.kubernetes.io/hostname"],
                              spec["clusterIP"]))
            for port in spec["ports"]:
                targets = routes[spec["clusterIP"], port["port"]] = [
                    (address, ports[port["name"]]) for _, address, ports in ready
                    if port["name"] in ports]
                if spec["type"] == "NodePort":
                    routes["0.0.0.0", port["nodePort"]] = targets
        self.forward(routes)
        if not self.is_dns_stale:
            self.site.names.publish(inner)
            self.site.client_names.publish(outer if self.is_client_outside else inner + outer)

    def forward(self, routes):
        for address in self.forwarders.keys() - routes.keys():
            self.forwarders.pop(address).close()
        for address, targets in routes.items():
            if address not in self.forwarders:
                self.forwarders[address] = Forwarder(address)
            self.forwarders[address].targets = targets


def ready_endpoints(service, slices):
    """Yields the host name, the address and the named ports of each endpoint."""
    for one in slices:
        if one["metadata"]["labels"]["kubernetes.io/service-name"] == service:
            ports = {port["name"]: port["port"] for port in one["ports"] or []}
            for endpoint in one["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    yield endpoint.get("hostname"), endpoint["addresses"][0], ports
