# SPDX-License-Identifier: Apache-2.0
"""With `tls.principal: dn`, rules name the subject of a certificate as Kafka does."""

import json
import subprocess

import grpc
import pytest
from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import (
    AclBinding, AclOperation, AclPermissionType, AdminClient, NewTopic, ResourcePatternType,
    ResourceType)

from chains import PSS, SECONDS, context_of, root
from clients import Client, status_of
from server import Server, environment, eventually
from test_admin import call

# Subjects in openssl's notation, and what Java's X500Principal.getName() returns for them.
NAMES = {
    "/C=DE/ST=Bayern/L=München/street=Weg 1/O=Example/OU=a/OU=b/CN=x":
        "CN=x,OU=b,OU=a,O=Example,STREET=Weg 1,L=München,ST=Bayern,C=DE",
    "/DC=org/DC=example/UID=ann": "UID=ann,DC=example,DC=org",
    "/O=Example/CN=a+OU=b": "CN=a+OU=b,O=Example",
    "/CN=a/CN=b": "CN=b,CN=a",
    "/CN=ann/emailAddress=a@b.c/serialNumber=7":
        "2.5.4.5=#130137,1.2.840.113549.1.9.1=#16056140622e63,CN=ann",
    r'/O=Example, Inc./CN=#a=b\+<c>;"d"\\': r'CN=\#a\=b\+\<c\>\;\"d\"\\,O=Example\, Inc.',
    "/CN=  a b  ": r"CN=\ \ a b\ \ ",
    "/CN=a,\u0301O=b": "CN=a\\,\u0301O\\=b",
}


@pytest.fixture(scope="module")
def top(tmp_path_factory):
    return root(tmp_path_factory.mktemp("chains"), key="RSA")


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory, top):
    own = top.leaf("/CN=server")
    server = Server(binary, tmp_path_factory.mktemp("dn"), {
        "tls.cert": own.chain, "tls.key": own.key, "tls.ca": top.file, "tls.principal": "dn",
        "auth.admins": "certificate:CN=root,O=Example"}).start()
    try:
        local(server, "acl", "mode", "enforce")
        yield server
    finally:
        server.kill()


def local(server, *arguments):
    return subprocess.run(
        [server.binary, *arguments, "--server", f"unix:{server.data}/admin/socket"], check=True,
        capture_output=True, text=True, timeout=SECONDS, env=environment({})).stdout


def kafka(server, top, leaf):
    return AdminClient({
        "bootstrap.servers": server.kafka, "security.protocol": "ssl",
        "ssl.ca.location": str(top.file), "ssl.certificate.location": str(leaf.chain),
        "ssl.key.location": str(leaf.key)})


def channel(server, top, leaf):
    credentials = grpc.ssl_channel_credentials(
        top.file.read_bytes(), leaf.key.read_bytes(), leaf.chain.read_bytes())
    return grpc.secure_channel(
        server.address, credentials, options=[("grpc.use_local_subchannel_pool", 1)])


def test_a_deny_rule_for_a_subject_holds_on_every_port(server, top):
    admin = kafka(server, top, top.leaf("/O=Example/CN=root"))
    admin.create_topics([NewTopic("payroll", 1, 1)])["payroll"].result(SECONDS)
    rules = [
        AclBinding(ResourceType.TOPIC, "payroll", ResourcePatternType.LITERAL, principal, "*",
                   AclOperation.ALL, permission)
        for principal, permission in (("User:*", AclPermissionType.ALLOW),
                                      ("User:CN=intern,O=Example", AclPermissionType.DENY))]
    for future in admin.create_acls(rules).values():
        future.result(SECONDS)
    records = "/api/v1/topics/payroll/records"

    for intern in (top.leaf("/O=Example/CN=intern"), top.leaf("/O=Example/CN=intern", signing=PSS)):
        topic = kafka(server, top, intern).list_topics("payroll", SECONDS).topics["payroll"]
        assert topic.error.code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
        with channel(server, top, intern) as connection:
            code, *_ = status_of(lambda: Client(connection).end("payroll"))
        assert code == grpc.StatusCode.PERMISSION_DENIED
        assert call(server, records, context=context_of(intern))[0] == 403

    namesake = top.leaf("/O=Other/CN=intern")
    assert not kafka(server, top, namesake).list_topics("payroll", SECONDS).topics["payroll"].error
    with channel(server, top, namesake) as connection:
        assert Client(connection).end("payroll") == 0
    assert call(server, records, context=context_of(namesake))[0] == 200


def test_names_are_formatted_as_in_kafka(server, top):
    leaves = {name: top.leaf(subject) for subject, name in NAMES.items()}
    # T61String and BMPString, which older authorities use for text outside ASCII.
    leaves["CN=Zoë"] = top.leaf("/CN=Zoë", string_mask="nombstr")
    leaves["CN=Žofia"] = top.leaf("/CN=Žofia", string_mask="default")
    leaves["spiffe://test/app"] = top.leaf(
        "/", {"subjectAltName": "critical,URI:spiffe://test/app"})
    channels = [channel(server, top, leaf) for leaf in leaves.values()]
    server.channels += channels
    for connection in channels:
        status_of(lambda connection=connection: Client(connection).end("missing"))
    clients = json.loads(local(server, "clients", "-o", "json"))
    assert set(leaves) - {client["principal"] for client in clients} == set()
    # The review of rules takes each of these spellings.
    for name in leaves:
        local(server, "acl", "deny", name, "read", "--topic", "spelled")


def test_a_certificate_without_a_name_does_not_authenticate_a_kafka_client(make_server, top):
    own = top.leaf("/CN=server")
    server = make_server({"tls.cert": own.chain, "tls.key": own.key, "tls.ca": top.file,
                          "auth.required": "true"})
    assert kafka(server, top, top.leaf("/CN=a")).list_topics(timeout=SECONDS).topics
    nameless = kafka(server, top, top.leaf("/CN=a/CN=b"))
    eventually(lambda: "not have exactly one name" in server.log(), SECONDS, "the refusal")
    with pytest.raises(KafkaException):
        nameless.list_topics(timeout=1)
