# SPDX-License-Identifier: Apache-2.0
"""Writes where each fuzz target begins, from the golden bytes of the tests.

    python3 Fuzz/seeds.py FOLDER     makes FOLDER/<target>/<seed>
"""

import hashlib
import json
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
TESTS = ROOT / "Tests"


def hex_bytes(path):
    return bytes.fromhex("".join(path.read_text().split()))


def kafka_messages():
    """Each golden message behind the two bytes that choose its kind and version."""
    apis = []
    for path in (ROOT / "Sources/Protocols/KafkaProtocol/Definitions").glob("*.txt"):
        text = path.read_text()
        name, key = re.search(r"^api (\w+) (\d+)$", text, re.M).groups()
        apis.append((int(key), name, int(re.search(r"^versions (\d+)", text, re.M)[1])))
    for place, (key, name, first) in enumerate(sorted(apis)):
        golden = TESTS / "Protocols" / "KafkaProtocolTests" / "Golden" / f"{name}.txt"
        for block in golden.read_text().split("\n\n"):
            title, _, *digits = block.splitlines()
            kind, version, _ = title.split()
            choice = int(version) - first | (0x80 if kind == "response" else 0)
            yield bytes([place, choice]) + bytes.fromhex("".join(digits))
        # The same way in as a client has: a header, without a name of the client's.
        yield bytes([place, 0]) + key.to_bytes(2) + first.to_bytes(2) + bytes(4) + b"\xff\xff"


def record_batches():
    """Batches as they are, and to be set right after they were changed."""
    for path in (TESTS / "Base" / "RecordsTests" / "Golden").glob("*.hex"):
        yield from (bytes([mode]) + hex_bytes(path) for mode in (0, 1))


def codecs():
    """Packed bytes behind their codec's number, and a text to be packed by each."""
    numbers = {"gzip": 1, "snappy": 2, "lz4": 3, "zstd": 4}
    for path in (TESTS / "Base" / "CompressionTests" / "Golden").glob("*.hex"):
        yield bytes([numbers[re.match(r"[a-z0-9]+", path.name)[0]]]) + hex_bytes(path)
    yield from (bytes([number]) + b"a text, a text, a text" for number in range(5))


def text(value):
    return len(value).to_bytes(2) + value


def stored_forms():
    """What lies in files: behind the number of its form, and where a record's key ends."""
    for path in (TESTS / "Storage" / "CommitLogTests" / "Golden" / "Files").glob("*.store.hex"):
        stored = hex_bytes(path)
        yield bytes([0, 0]) + stored[96:]
        yield bytes([1, 0]) + stored[:96]
    objects = TESTS / "Cluster" / "ArchiveCoreTests" / "Golden"
    yield bytes([7, 0]) + hex_bytes(objects / "manifest.hex")
    yield bytes([7, 0]) + hex_bytes(objects / "footer.hex")
    states = TESTS / "Storage" / "CommitLogTests" / "Golden" / "Files" / "states"
    yield bytes([8, 0]) + hex_bytes(states / "payload.hex")
    yield bytes([8, 0]) + hex_bytes(states / "mirror.hex")
    yield bytes([9, 0]) + hex_bytes(objects / "point.hex")[60:-4]
    topic = bytes(range(16))
    settings = (1).to_bytes(2) + text(b"retention.age") + text(b"1 h")
    yield bytes([2, 0, 1, 1]) + topic + text(b"orders") + (3).to_bytes(4) + settings
    yield bytes([2, 0, 1, 2]) + topic + settings
    yield bytes([2, 0, 1, 3]) + topic
    patterns = (1).to_bytes(4) + text(b"t*")
    yield bytes([2, 0, 1, 128]) + text(b"old") + text(b"c") + 2 * patterns + bytes(9)
    mirrored = text(b"old") + topic + settings + bytes(5)
    yield bytes([2, 0, 1, 131]) + mirrored + bytes([32]) + topic + text(b"t") + bytes(6)
    yield bytes([2, 0, 1, 133]) + topic + bytes(14) + text(b"reason") + bytes(8)
    yield bytes([2, 0, 1, 135]) + topic + bytes(9) + (1).to_bytes(4) + bytes(8)
    yield bytes([2, 0, 1, 4]) + topic + (6).to_bytes(4)
    yield bytes([2, 0, 1, 5]) + (1000).to_bytes(8)
    group = b"\x01\x01" + text(b"gr")
    member = (text(b"m-1") + b"\xff\xff" + text(b"c") + text(b"h") + bytes(6) + b"\x00\x09"
              + (1).to_bytes(2) + text(b"range") + (2).to_bytes(4) + b"ab" + bytes(4))
    value = (b"\x01" + (3).to_bytes(4) + bytes(8) + text(b"consumer") + text(b"range")
             + text(b"m-1") + (1).to_bytes(4) + member)
    yield bytes([3, len(group)]) + group + value
    one = (1).to_bytes(4)
    value = b"\x02" + one * 2 + bytes(8) + text(b"uniform") + one + topic + text(b"to") + one
    yield bytes([3, len(group)]) + group + value
    key = b"\x01\x05" + text(b"gr") + text(b"m-1")
    value = (b"\x01" + one * 4 + b"\x00" + text(b"c") + text(b"h") + b"\xff\xff" * 5
             + (one + text(b"to")) * 2 + (one + topic + one + bytes(4)) * 2 + one + b"\x00")
    yield bytes([3, len(key)]) + key + value
    yield bytes([2, 0, 1, 80]) + text(b"gr") + settings + bytes(4)
    offset = b"\x01\x02" + text(b"gr") + text(b"to") + bytes(4)
    value = b"\x01" + topic + (9).to_bytes(8) + b"\xff" * 4 + bytes(8) + b"\xff" * 8 + text(b"")
    yield bytes([3, len(offset)]) + offset + value
    yield bytes([3, len(offset)]) + offset + b"\x02" + value[1:] + (1).to_bytes(8)
    yield bytes([4, 0, 0, 1]) + (1).to_bytes(4) + text(b"orders") + b"\xff" * 4
    yield bytes([5, 0, 0, 1]) + (1).to_bytes(4) + text(b"orders") + (2).to_bytes(4) + bytes(8)
    follower = (2).to_bytes(4) + b"\x01\x01" + bytes(8)
    leadership = topic + bytes(4) + (1).to_bytes(8) + (1).to_bytes(4) + follower
    yield bytes([6, 0, 1]) + bytes(26) + text(b"") + (1).to_bytes(4) + leadership + bytes(8)


def stored_numbers():
    """Steps of ten bytes, each with an edge of the numbers: append, look, keep house, start anew."""
    edges = [-2**63, -1, 0, 1_700_000_000_000, 2**63 - 1]
    for edge in edges:
        number = edge.to_bytes(8, signed=True)
        yield b"".join(bytes([kind, 20]) + number for kind in (0, 4, 5, 3, 6, 7, 0, 6, 9, 4, 8))


def serf_messages():
    """Each capture behind the number of what it is, and what is inside of it too."""
    golden = TESTS / "Gossip" / "SerfWireTests" / "Golden" / "serf-vectors.json"
    for vector in json.loads(golden.read_text())["vectors"]:
        captured = bytes.fromhex(vector["hex"])
        if vector["transport"] == "udp":
            yield bytes([0]) + captured
            if captured[0] == 12:  # Without its checksum, which no change gets past.
                yield bytes([0]) + captured[5:]
            inner = captured[5:] if captured[0] == 12 else captured
            if inner[0] == 8:
                yield bytes([2]) + inner[1:]
        elif vector["transport"] == "tcp":
            yield from (bytes([number]) + captured for number in (1, 6))
        elif vector["transport"] == "lzw":
            yield bytes([4]) + captured
        payload = vector["decoded"].get("fields", {}).get("Payload")
        if vector["name"].startswith("ack") and payload:
            yield bytes([5]) + bytes.fromhex(payload.removeprefix("hex:"))
    yield bytes([3]) + bytes.fromhex("ff82a4726f6c65a26462a176a132")
    yield bytes([3]) + b"web"


def peer_frames():
    """Golden streams, and the payload of each frame behind the number of its content."""
    yield bytes([6]) + hex_bytes(TESTS / "Consensus" / "ReplicationTests" / "Golden" / "messages.hex")
    contents = {1: 1, 2: 2, 6: 3, 7: 4, 8: 5}  # By the kind of the frame.
    for path in (TESTS / "Consensus" / "PeersTests" / "Golden").glob("*.hex"):
        stream = hex_bytes(path)
        yield from (bytes([number]) + stream for number in (0, 7))
        while stream:
            end = 9 + int.from_bytes(stream[:4])
            if stream[8] in contents:
                yield bytes([contents[stream[8]]]) + stream[9:end]
            stream = stream[end:]


def schema_texts():
    """A type, a schema, a zero, and data."""
    for path in sorted((TESTS / "Schemas" / "SchemasTests" / "Samples").iterdir()):
        kind = [".avsc", ".json", ".proto"].index(path.suffix)
        for data in (b"", b"\0\x08\x01\x12\x02ab", b'{"id": 1}', bytes(16)):
            yield bytes([kind]) + path.read_bytes() + b"\0" + data


def bearer_tokens():
    """A message of OAUTHBEARER, and claims."""
    yield b"n,a=a=2C,\1auth=Bearer eyJhbGciOiJSUzI1NiJ9.e30.c2ln\1\1"
    yield (b'{"sub":"a","aud":["log"],"exp":1e9,"nbf":0,"a.b":{"c":["g"]},'
           b'"kubernetes.io":{"namespace":"n"}}')


TARGETS = {"KafkaMessages": kafka_messages, "RecordBatches": record_batches,
           "Codecs": codecs, "StoredForms": stored_forms,
           "StoredNumbers": stored_numbers, "SerfMessages": serf_messages,
           "PeerFrames": peer_frames, "SchemaTexts": schema_texts, "BearerTokens": bearer_tokens}


def main(folder):
    for target, seeds in TARGETS.items():
        place = pathlib.Path(folder) / target
        place.mkdir(parents=True, exist_ok=True)
        for seed in seeds():
            (place / hashlib.sha1(seed).hexdigest()).write_bytes(seed)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
