# SPDX-License-Identifier: Apache-2.0
"""Debian's nginx on loopback, with the configuration of the guide to proxies."""

import contextlib
import re
import socket
import subprocess

from certificates import Authority
from clients import ROOT
from server import eventually

NAME = "ops.example.com"
GUIDE = (ROOT / "docs/guides/console-proxy.md").read_text()
# Browsers find all names of the examples on this machine.
BROWSER_FLAGS = ["--no-proxy-server", "--host-resolver-rules=MAP *.example.com 127.0.0.1"]


def block(language):
    return re.search(f"```{language}\n(.*?)```", GUIDE, re.DOTALL)[1]


def settings(port):
    """The guide's settings of the server, for a proxy at another port."""
    return dict([block("yaml").strip().replace(NAME, f"{NAME}:{port}").split(": ")])


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def proxy(directory, port, server, further=""):
    """Runs the guide's configuration and further servers, and yields the console's URL."""
    certificate, key = Authority(directory).issue("proxy", host=NAME)
    sites = (block("nginx") + further).replace("127.0.0.1:8480", server.admin)
    sites = sites.replace("listen 443", f"listen 127.0.0.1:{port}")
    sites = sites.replace(f"/etc/ssl/{NAME}/cert.pem", str(certificate))
    sites = sites.replace(f"/etc/ssl/{NAME}/key.pem", str(key))
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    paths = "".join(f"{kind}_temp_path {kind};" for kind in kinds)
    (directory / "nginx.conf").write_text(
        "daemon off; master_process off; pid nginx.pid; events {}\n"
        f"http {{ access_log off; {paths}\n{sites}}}\n")
    command = ["/usr/sbin/nginx", "-p", directory, "-c", "nginx.conf", "-e", "stderr"]
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command]) as process:
        try:
            eventually(lambda: process.poll() is not None or is_listening(port), what="nginx")
            assert process.poll() is None, "nginx has refused its configuration"
            yield f"https://{NAME}:{port}/cordwood/"
        finally:
            process.kill()
