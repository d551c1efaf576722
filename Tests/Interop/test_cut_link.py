# SPDX-License-Identifier: Apache-2.0
"""Server 1 coordinates, server 2 leads the partition, and the link between them is cut."""

import contextlib
import functools
import json
import subprocess
import warnings

import pytest

from clients import Client, groups, groups_grpc
from cluster import SECONDS, Cluster
from kafka_wire import NONE, Wire, metadata
from peer_links import PeerLinks
from prometheus import scrape
from server import eventually
from share_wire import ACCEPT, Queue, first_deliveries
from transaction_wire import GROUPS, Transactor, ends, lead, part

COORDINATOR, LEADER, THIRD = 1, 2, 3
ATTEMPTS_MAX = 3


class Site(contextlib.ExitStack):
    """A cluster in which leaders and coordinators are at the two ends of the link."""

    def __init__(self, binary, folders):
        super().__init__()
        self.binary, self.folders = binary, folders

    def start(self):
        cluster = self.cluster = Cluster(self.binary, self.folders.mktemp("cluster"))
        self.links = PeerLinks(cluster.servers)
        self.callback(self.links.close)
        self.callback(cluster.kill)
        queue = self.queue = self.enter_context(Queue(cluster.start().servers.values()))
        self.coordinator, self.leader = cluster.servers[COORDINATOR], cluster.servers[LEADER]
        self.topic = cluster.create("orders")
        names = (f"payments-{number}" for number in range(1000))
        self.transactional_id = next(name for name in names if part(name) == part(queue.name))
        cluster.wait_until_in_sync(queue.name)
        self.roles = [(GROUPS, part(queue.name), COORDINATOR), (self.topic, 0, LEADER),
                      (queue.name, 0, LEADER)]
        for role in self.roles:
            lead(cluster, *role)
        self.first_terms = self.terms()

    def terms(self):
        """The leader and the leader epoch of each role, at the server that should have the role."""
        def term(topic, number, server):
            with Wire(self.cluster.servers[server]) as wire:
                partitions = wire.ask(metadata([topic])).topics[0].partitions
            return [(row.leader_id, row.leader_epoch) for row in partitions
                    if row.partition_index == number]

        return [term(*role) for role in self.roles]

    def expect_status(self, message):
        """Waits until every server reports the link with this message, and no other error."""
        def names_link(server):
            status = subprocess.run([server.binary, "cluster", "status", "-o", "json"],
                                    env=server.client_environment(), capture_output=True,
                                    timeout=SECONDS)
            problems = json.loads(status.stdout)["problems"]
            errors = [(row["kind"], row["servers"], row["message"][:len(message)])
                      for row in problems if row["severity"] == "error"]
            return errors == [("link-cut", [COORDINATOR, LEADER], message)]

        eventually(lambda: all(map(names_link, self.cluster.servers.values())), SECONDS,
                   f"the status '{message}'")

    def cut(self):
        self.links.cut((COORDINATOR, LEADER), (LEADER, COORDINATOR))
        self.expect_status("the link between server 1 (server-1) and server 2 (server-2) is cut")

    def check_roles(self):
        """A role that has moved would make a test pass without a detour."""
        topics = self.cluster.metadata().topics
        for topic, number, server in self.roles:
            assert topics[topic].partitions[number].leader == server


@pytest.fixture(scope="module")
def site(binary, tmp_path_factory):
    with Site(binary, tmp_path_factory) as site:
        site.start()
        yield site


def needs_fixed_roles(test):
    """Repeats a failed test on a new cluster, but only if one of the roles has had an election.

    While the link is cut, each leader needs the third server for its majority. So a busy machine
    that holds up one server for an election timeout rightly causes an election.
    """
    @functools.wraps(test)
    def run(site, **arguments):
        for _ in range(ATTEMPTS_MAX - 1):
            try:
                return test(site, **arguments)
            except Exception as error:
                if site.terms() == site.first_terms:
                    raise
                warnings.warn(f"repeating the test after an election: {error}", stacklevel=1)
            site.close()
            site.start()
        return test(site, **arguments)

    return run


@needs_fixed_roles
def test_transactions_end_across_the_link(site):
    with Wire(site.coordinator) as coordinator, Wire(site.leader) as leader:
        transactor = Transactor.started(coordinator, site.transactional_id)
        assert transactor.add((site.topic, 0)) == [NONE]
        site.cut()
        # The leader asks the coordinator whether the transaction is open.
        transactor.wire = leader
        assert transactor.produce(site.topic, b"paid") == NONE
        assert ends(leader, site.topic) == (0, 1)
        # The coordinator has the leader write the marker.
        transactor.wire = coordinator
        assert transactor.end(True) == NONE
        transactor.wait_for("CompleteCommit")
        assert ends(leader, site.topic) == (2, 2)
    site.check_roles()


@needs_fixed_roles
def test_a_share_group_stores_its_state_across_the_link(site):
    site.cut()
    site.queue.produce(3)
    worker = site.queue.worker(site.leader)
    assert worker.take() == first_deliveries(3)
    worker.acknowledge((0, 2, ACCEPT))
    site.queue.wait_for_start(3)
    # The coordinator measures the lag at the leader.
    eventually(site.queue.is_drained, SECONDS, "a lag of 0")
    site.check_roles()


@needs_fixed_roles
def test_grpc_requests_are_forwarded_across_the_link(site):
    site.cut()
    client = Client(site.coordinator.channel())
    end = client.end(site.topic)
    client.produce(site.topic, [b"forwarded"])
    assert client.read(site.topic, end) == [(end, b"forwarded")]

    site.queue.worker(site.leader)
    stub = groups_grpc.GroupServiceStub(site.leader.channel())
    name = site.queue.name
    described = stub.DescribeGroup(groups.DescribeGroupRequest(group=name), timeout=SECONDS)
    assert described.group.name == name
    listed = stub.ListGroups(groups.ListGroupsRequest(), timeout=SECONDS)
    assert [group.name for group in listed.groups] == [name]
    site.check_roles()


@pytest.mark.parametrize("dialler, receiver", [(COORDINATOR, LEADER), (LEADER, COORDINATOR)])
@needs_fixed_roles
def test_a_firewall_in_one_direction_cuts_the_link_for_both_ends(site, dialler, receiver):
    def detour_count():
        return site.cluster.servers[receiver].log().count("the link to a running server is cut")

    earlier = detour_count()
    site.links.cut((dialler, receiver))
    eventually(lambda: detour_count() > earlier, SECONDS, "a detour at the end that can connect")
    site.expect_status(f"server {dialler} (server-{dialler}) cannot connect to server {receiver}")
    with Wire(site.coordinator) as coordinator, Wire(site.leader) as leader:
        transactor = Transactor.started(coordinator, site.transactional_id)
        assert transactor.add((site.topic, 0)) == [NONE]
        transactor.wire = leader
        assert transactor.produce(site.topic, b"one way") == NONE
        transactor.wire = coordinator
        assert transactor.end(True) == NONE
        transactor.wait_for("CompleteCommit")
    for server in (site.coordinator, site.leader):
        server.command("topic", "create", f"from-{dialler}-at-{server.settings['node.id']}")
        Client(server.channel()).produce(site.topic, [b"forwarded"])
    site.check_roles()


def test_the_status_the_log_and_the_metrics_name_the_link(site):
    site.cut()
    for server, other in [(site.coordinator, LEADER), (site.leader, COORDINATOR)]:
        lines = scrape(server.admin)[1].decode().splitlines()
        assert f'cordwood_link_cut{{peer="{other}"}} 1' in lines
        assert f'cordwood_link_cut{{peer="{THIRD}"}} 0' in lines
        assert 'cordwood_servers{state="down"} 0' in lines
        eventually(lambda server=server: "the link to a running server is cut" in server.log(),
                   SECONDS, "a warning")

    site.links.cut((LEADER, COORDINATOR))
    site.expect_status("server 2 (server-2) cannot connect to server 1 (server-1)")
    site.links.cut()
    site.leader.command("cluster", "status", "--wait")
