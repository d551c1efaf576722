# SPDX-License-Identifier: Apache-2.0
"""The kinds of files in a data directory, their harms, and the starts that cover each pair.

A *shared* file, such as `hardstate`, concerns the whole server, so each pair of shared files needs
a start of its own. Each partition has its own files, so one start covers many pairs of these.
"""

import itertools
import os
import pathlib
import random
import shutil
import typing
from collections.abc import Iterator

from damage import GROUPS_PARTITIONS, flip_bit

FOLDER = "folder"
STORES = ("oldest store", "middle store", "newest store")
INDEXES = ("index", "timeindex")
LOG_FILES = (FOLDER, "oldest store", "newest store", *INDEXES, "checkpoint")
# The kinds of files in the partitions of each topic, and in the logs of groups of a cluster.
TOPIC_FILES = {
    "plain": (*LOG_FILES, "lineage", "producers", "middle store"),
    "trimmed": (*LOG_FILES, "lineage", "producers", "middle store"),
    "table": (*LOG_FILES, "lineage", "producers", "cleaned"),
}
GROUP_FILES = (*LOG_FILES, "lineage")
PARTITIONS = max(map(len, TOPIC_FILES.values()))
MOMENTS = ("stopped", "killed")
# Pairs within one log are repeated with other harms, since they cost so little.
ROUNDS = 3


class Case(typing.NamedTuple):
    """The damage before one start: shared files, and the files of each partition by topic."""

    name: str
    shared: tuple[str, ...]
    partitions: dict[str, list[tuple[str, ...]]]

    @property
    def needs_crash(self) -> bool:
        return any(kind.startswith("wal/") for kind in self.shared)


def partition_files(is_cluster: bool) -> dict[str, tuple[str, ...]]:
    return TOPIC_FILES | ({"groups": GROUP_FILES} if is_cluster else {})


def shared_files(is_cluster: bool) -> list[str]:
    logs = {"meta": (*LOG_FILES, "lineage")} | ({} if is_cluster else {"groups": GROUP_FILES})
    own = ["cluster.id"] if is_cluster else ["deletions", "topic.defaults"]
    return ["lock", "reserve", "reserve.start", "arrivals", "store.id", *own,
            "hardstate", f"wal/{FOLDER}", "wal/manifest", "wal/file",
            *(f"{folder}/{kind}" for folder, kinds in logs.items() for kind in kinds)]


def is_dispensable(kind: str) -> bool:
    """Whether a start can always do without a shared file."""
    return (kind in ("lock", "reserve", "reserve.start", "arrivals")
            or kind.rpartition("/")[2] in INDEXES)


def pairs(kinds: typing.Iterable[str]) -> list[tuple[str, str]]:
    """All pairs, except that of a folder and a file in it: the harm of a folder covers these."""
    def are_nested(*pair: str) -> bool:
        folders, _, names = zip(*(kind.rpartition("/") for kind in pair))
        return FOLDER in names and folders[0] == folders[1]
    return [pair for pair in itertools.combinations(kinds, 2) if not are_nested(*pair)]


def cases(is_cluster: bool) -> Iterator[Case]:
    files = partition_files(is_cluster)
    counts = {topic: GROUPS_PARTITIONS if topic == "groups" else PARTITIONS for topic in files}
    starts = max(-(-len(pairs(kinds)) // counts[topic]) for topic, kinds in files.items())
    cycles = {topic: itertools.cycle(pairs(kinds)) for topic, kinds in files.items()}
    for number in range(ROUNDS * starts):
        yield Case(f"logs-{number}", (), {topic: list(itertools.islice(cycle, counts[topic]))
                                          for topic, cycle in cycles.items()})

    # Dispensable files cannot hide the effect of other damage, so they are all harmed at once.
    dispensable = tuple(filter(is_dispensable, shared_files(is_cluster)))
    needed = [kind for kind in shared_files(is_cluster) if kind not in dispensable]
    each = {topic: [(kind,) for kind in kinds] for topic, kinds in files.items()}
    yield Case("dispensable+logs", dispensable, each)
    for kind in needed:
        yield Case(f"{kind}+logs".replace(" ", "-"), (*dispensable, kind), each)
    for pair in pairs(needed):
        yield Case("+".join(pair).replace(" ", "-"), pair, {})


def files_of(kind: str, folder: pathlib.Path) -> list[pathlib.Path]:
    """The files of a kind in a data directory or the folder of a log."""
    parent, _, name = kind.rpartition("/")
    folder /= parent
    if name in STORES:
        stores = sorted(folder.glob("*.store"))
        return dict(zip(STORES, (stores[:-1][:1], stores[1:-1], stores[-1:])))[name]
    if name in INDEXES:
        return sorted(folder.glob(f"*.{name}"))
    if kind == "wal/file":
        return sorted(folder.glob("[0-9]*"))
    return [path for path in [folder if name == FOLDER else folder / name] if path.exists()]


class Harm(typing.NamedTuple):
    """The damage that was done to one file or folder."""

    kind: str
    path: pathlib.Path
    name: str
    detail: str = ""
    is_from_last_run: bool = False


def harm(kind: str, path: pathlib.Path, older: dict[str, pathlib.Path],
         chance: random.Random) -> Harm:
    """Harms a file or folder in one of the ways that change it.

    `older` has its earlier copies by their images. The last one is from the server's last run."""
    # Zeros at the end are spare room.
    data = b"" if path.is_dir() else path.read_bytes().rstrip(b"\0")
    images = [name for name, copy in older.items() if copy.is_dir()
              or copy.exists() and copy.read_bytes().rstrip(b"\0") != data]
    name = chance.choice(["deleted", "emptied", *(["cut", "flipped"] if data else []),
                          *(["older"] if images else [])])
    position, bit = int(chance.random() * len(data)), chance.randrange(8)
    if name == "flipped":
        flip_bit(path, position, bit)
        return Harm(kind, path, name, f"bit {bit} of byte {position} of {len(data)}")
    if name == "cut":
        os.truncate(path, position)
        return Harm(kind, path, name, f"to {position} bytes of {len(data)}")
    remove, create, copy = ((shutil.rmtree, path.mkdir, shutil.copytree) if path.is_dir()
                            else (os.unlink, path.touch, shutil.copy))
    remove(path)
    if name == "older":
        copy(older[image := chance.choice(images)], path)
        return Harm(kind, path, name, f"from the image '{image}'", image == list(older)[-1])
    if name == "emptied":
        create()
    return Harm(kind, path, name)
