# SPDX-License-Identifier: Apache-2.0
"""Certificate chains of any shape, made and verified by openssl."""

import datetime
import itertools
import os
import pathlib
import socket
import ssl
import subprocess

SECONDS = 60
CA = {"basicConstraints": "critical,CA:TRUE", "keyUsage": "critical,keyCertSign"}
LEAF = {"basicConstraints": "critical,CA:FALSE", "extendedKeyUsage": "serverAuth,clientAuth",
        "subjectAltName": "DNS:localhost,IP:127.0.0.1"}
PSS = ("-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest")
EXPIRED, FUTURE = (-2, -1), (1, 2)

numbers = itertools.count(1)


def openssl(*arguments):
    # Parsing the system's authorities takes longer than making a certificate.
    result = subprocess.run(["openssl", *map(str, arguments)], capture_output=True, text=True,
                            env=os.environ | {"SSL_CERT_FILE": os.devnull})
    assert result.returncode == 0, result.stderr
    return result.stdout


def key_options(kind):
    if kind.startswith("RSA"):
        algorithm, _, bits = kind.partition(":")
        return ["-algorithm", algorithm, "-pkeyopt", f"rsa_keygen_bits:{bits or 2048}"]
    if kind.startswith("Ed"):
        return ["-algorithm", kind]
    return ["-algorithm", "EC", "-pkeyopt", f"ec_paramgen_curve:{kind}"]


class Certificate:
    """A certificate with its key. The file `chain` has it and its intermediates."""

    def __init__(self, folder, subject, extensions, issuer=None, key="P-256", days=None,
                 signing=(), string_mask="utf8only"):
        """`key` is a key type or an existing key; `days` is the period, relative to now."""
        self.folder, self.issuer, self.serial = pathlib.Path(folder), issuer, next(numbers)
        self.file, self.chain, self.key, request, settings, index = (
            self.folder / f"cert-{self.serial}.{end}"
            for end in ("pem", "chain.pem", "key", "csr", "cnf", "index"))
        if isinstance(key, str):
            openssl("genpkey", *key_options(key), "-out", self.key)
        else:
            self.key = key
        index.touch()
        serial = self.folder / f"cert-{self.serial}.serial"
        serial.write_text(f"{self.serial:08x}\n")
        settings.write_text("\n".join([
            "[req]", "distinguished_name=none", f"string_mask={string_mask}", "[none]",
            "[signer]", f"database={index}", f"serial={serial}", f"new_certs_dir={self.folder}",
            "default_md=default", "policy=policy", "[policy]", "commonName=optional",
            "[extensions]",
            *(f"{name}={value}" for name, value in extensions.items() if value is not None), ""]))
        openssl("req", "-new", "-config", settings, "-key", self.key, "-utf8", "-subj", subject,
                "-out", request)
        common = ["-in", request, "-extfile", settings, "-extensions", "extensions", *signing,
                  "-out", self.file]
        if days:
            # `openssl x509` cannot set the start of the period.
            signer = ["-cert", issuer.file] if issuer else ["-selfsign"]
            openssl("ca", "-batch", "-notext", "-config", settings, "-name", "signer", *signer,
                    "-keyfile", (issuer or self).key, "-startdate", date(days[0]),
                    "-enddate", date(days[1]), *common)
        else:
            signer = ["-CA", issuer.file, "-CAkey", issuer.key] if issuer else ["-key", self.key]
            openssl("x509", "-req", *signer, "-set_serial", self.serial, "-days", 2, *common)
        above = issuer.chain.read_text() if issuer and issuer.issuer else ""
        self.chain.write_text(self.file.read_text() + above)

    def authority(self, name, extensions=(), **options):
        return Certificate(self.folder, f"/CN={name}", CA | dict(extensions), self, **options)

    def leaf(self, subject, extensions=(), **options):
        return Certificate(self.folder, subject, LEAF | dict(extensions), self, **options)

    def is_valid(self, purpose, trusted):
        """The verdict of `openssl verify`."""
        return subprocess.run(
            ["openssl", "verify", "-partial_chain", "-purpose", purpose, "-no-CApath",
             "-no-CAstore", "-CAfile", trusted, "-untrusted", self.chain, self.file],
            capture_output=True).returncode == 0


def root(folder, name="root", extensions=(), **options):
    return Certificate(folder, f"/CN={name}", CA | dict(extensions), **options)


def date(days):
    moment = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=days)
    return moment.strftime("%y%m%d%H%M%SZ")


def context_of(certificate=None, version=None, ciphers="DEFAULT"):
    """The context of a client that accepts any server, and sends any certificate."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_ciphers(f"{ciphers}:@SECLEVEL=0")
    if version:
        context.minimum_version = context.maximum_version = version
    if certificate:
        context.load_cert_chain(certificate.chain, certificate.key)
    return context


def connect(address, context):
    host, port = address.rsplit(":", 1)
    return context.wrap_socket(socket.create_connection((host, int(port)), SECONDS))
