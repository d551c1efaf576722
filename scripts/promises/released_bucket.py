# SPDX-License-Identifier: Apache-2.0
"""MinIO with a copy of the objects that a released cluster wrote."""

import contextlib
import os
import pathlib
import subprocess
import tempfile
import time
from collections.abc import Iterator

MINIO = pathlib.Path(__file__).resolve().parents[2] / ".tools/minio/bin/minio"
# Beside the stored addresses of the released servers.
ADDRESS = "127.78.0.9:9000"
KEY, SECRET, BUCKET = "released", "released-data", "logs"
SECONDS = 120
# The variables with which a server uses the bucket.
SETTINGS = {
    "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET,
    "CORDWOOD_REMOTE_CREDENTIALS": "environment", "CORDWOOD_REMOTE_BUCKET": BUCKET,
    "CORDWOOD_REMOTE_ENDPOINT": f"http://{ADDRESS}", "CORDWOOD_REMOTE_PATH_STYLE": "true"}


def request(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["curl", "--silent", "--show-error", "--fail", "--fail-early", "--noproxy", "*",
         "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{KEY}:{SECRET}",
         "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD", *arguments],
        capture_output=True, text=True, timeout=SECONDS)


def upload(folder: pathlib.Path) -> None:
    """Stores the files below a folder, with their relative paths as keys."""
    files = [path for path in sorted(folder.rglob("*")) if path.is_file()]
    result = request(*(word for path in files for word in (
        "--upload-file", str(path), f"http://{ADDRESS}/{BUCKET}/{path.relative_to(folder)}")))
    if result.returncode:
        raise LookupError(f"MinIO did not take the objects: {result.stderr}")


@contextlib.contextmanager
def start(objects: pathlib.Path) -> Iterator[None]:
    """Runs the store with the files of a folder."""
    with tempfile.TemporaryDirectory() as home, subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", MINIO, "server", "--address", ADDRESS, "data"], cwd=home,
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
        env={"PATH": os.environ["PATH"], "HOME": home, "MINIO_ROOT_USER": KEY,
             "MINIO_ROOT_PASSWORD": SECRET, "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
             "MINIO_CALLHOME_ENABLE": "off", "MINIO_CI_CD": "on"}
    ) as store:
        try:
            deadline = time.monotonic() + SECONDS
            while request("--request", "PUT", f"http://{ADDRESS}/{BUCKET}").returncode:
                if store.poll() is not None or time.monotonic() > deadline:
                    raise LookupError(f"{MINIO} did not start; scripts/install-tools installs it")
                time.sleep(0.1)
            upload(objects)
            yield
        finally:
            store.kill()
