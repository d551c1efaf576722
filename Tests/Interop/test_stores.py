# SPDX-License-Identifier: Apache-2.0
"""The proxy in front of the tests' object store fails as it is told to."""

import http.client

import pytest

from stores import bucket, object_store  # noqa: F401


def test_the_proxy_counts_hangs_and_refuses(bucket):  # noqa: F811
    def send(method, target):
        connection = http.client.HTTPConnection(*bucket.proxy.server_address, timeout=60)
        connection.request(method, f"/{bucket.name}{target}", b"x" if method == "PUT" else None)
        return connection

    bucket.put("a/b", b"abc")
    assert (bucket.list("a/"), bucket.get("a/b")) == ({"a/b": 3}, b"abc")
    # The requests are not signed.
    assert send("PUT", "/c").getresponse().status == 403
    bucket.proxy.hang()
    held = send("GET", "?list-type=2")
    held.sock.settimeout(0.2)
    with pytest.raises(TimeoutError):
        held.sock.recv(1)
    held.sock.settimeout(60)
    bucket.proxy.resume()
    assert held.getresponse().status == 403
    bucket.proxy.refuse()
    with pytest.raises(ConnectionError):
        send("GET", "/a/b").getresponse()
    assert bucket.proxy.requests == {"PUT": 1, "LIST": 1, "GET": 1}
