# SPDX-License-Identifier: Apache-2.0
"""Server-side encryption, at a MinIO whose KMS has one key."""

import base64
import contextlib
import hashlib
import secrets
import subprocess

import pytest

from cluster import SECONDS
from server import environment
from stores import Bucket, Store, bucket, object_store  # noqa: F401
from tiers import Topic, standalone

KEY = "logs-key"
KMS = {"remote.encryption": "aws:kms", "remote.encryption_key": KEY}


class EncryptingStore(Store):
    def _minio(self, ports):
        command, variables = super()._minio(ports)
        secret = base64.b64encode(secrets.token_bytes(32)).decode()
        return command, variables | {"MINIO_KMS_SECRET_KEY": f"{KEY}:{secret}"}


@pytest.fixture(scope="module")
def store():
    store = EncryptingStore("minio")
    try:
        yield store.start()
    finally:
        store.stop()


def check(binary, settings):
    return subprocess.run([binary, "remote", "check"], env=environment(settings), text=True,
                          capture_output=True, timeout=SECONDS)


@pytest.mark.parametrize("settings, algorithm", [
    (KMS, "aws:kms"), ({"remote.encryption": "AES256"}, "AES256"), ({}, "aws:kms")],
    ids=["kms", "aes", "default"])
def test_encrypted_segments_are_evicted_and_read(binary, tmp_path, store, settings, algorithm):
    with standalone(binary, tmp_path, store, settings) as server:
        name = server.bucket.name
        if not settings:
            store.s3.put_bucket_encryption(Bucket=name, ServerSideEncryptionConfiguration={
                "Rules": [{"ApplyServerSideEncryptionByDefault": {
                    "SSEAlgorithm": "aws:kms", "KMSMasterKeyID": KEY}}]})
        topic = Topic(server).write(2).wait_for_eviction()
        [key] = topic.objects(server.bucket)
        stored = store.s3.get_object(Bucket=name, Key=key)
        body = stored["Body"].read()
        assert stored["ServerSideEncryption"] == algorithm
        if algorithm == "aws:kms":
            assert stored["SSEKMSKeyId"].endswith(KEY)
            assert hashlib.md5(body).hexdigest() not in stored["ETag"]
        assert server.stop() == 0
        server.start()
        topic.check()


def test_a_checksum_proves_an_upload_without_a_read(binary, store):
    reads = []
    for settings in ({}, KMS):
        with contextlib.closing(Bucket(store)) as own:
            assert check(binary, own.settings | settings).returncode == 0
            reads.append(own.proxy.requests["GET"])
    assert reads[0] == reads[1]


def test_a_key_that_does_not_exist_is_named(binary, store):
    with contextlib.closing(Bucket(store)) as own:
        result = check(binary, own.settings | KMS | {"remote.encryption_key": "other"})
        assert result.returncode == 1 and "remote.encryption_key" in result.stdout, result.stdout
        assert not own.list()


def test_a_store_that_cannot_encrypt_is_named(binary, bucket):
    result = check(binary, bucket.settings | KMS)
    assert result.returncode == 1 and "remote.encryption" in result.stdout, result.stdout
