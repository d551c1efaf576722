# SPDX-License-Identifier: Apache-2.0
"""Files with secrets have the modes that Kubernetes gives them."""

import subprocess

import pytest

from certificates import Authority
from gossip import new_key
from server import environment


def check(binary, folder, mode, wrapper=()):
    """The exit status and output of `config check` with secrets of a mode in `secrets/`."""
    certificate, key = Authority(folder / "secrets").issue("server")
    gossip = folder / "secrets" / "gossip"
    new_key(gossip)
    for path in (key, gossip):
        path.chmod(mode)
    listeners = ("listen.grpc.address", "listen.kafka.address", "gossip.bind")
    settings = {"tls.cert": certificate, "tls.key": key, "gossip.keys.file": gossip}
    settings |= {"data_dir": folder / "data", **dict.fromkeys(listeners, "127.0.0.1:0")}
    result = subprocess.run(
        [*wrapper, binary, "config", "check"],
        env=environment(settings),
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    return result.returncode, result.stdout + result.stderr


@pytest.mark.parametrize("mode", [0o440, 0o640, 0o660], ids=oct)
def test_the_group_may_have_access(binary, tmp_path, mode):
    status, output = check(binary, tmp_path, mode)
    assert status == 0 and "chmod" not in output, output


def test_the_hint_for_a_read_only_mount_is_not_chmod(binary, tmp_path):
    status, output = check(binary, tmp_path / "writable", 0o644)
    assert status != 0 and output.count("chmod o=") == 2, output
    if subprocess.run(["unshare", "-rm", "true"], check=False).returncode != 0:
        pytest.skip("this user cannot create a mount namespace")
    script = 'mount --bind -o ro "$0" "$0" && exec "$@"'
    wrapper = ["unshare", "-rm", "sh", "-c", script, tmp_path / "secrets"]
    status, output = check(binary, tmp_path, 0o644, wrapper)
    assert status != 0 and output.count("defaultMode: 0440") == 2 and "chmod" not in output, output
