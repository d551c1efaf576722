# SPDX-License-Identifier: Apache-2.0
"""Damage of any two files leaves the content as it was, or is refused with a file and a remedy.

The gate runs a sample. REPAIR_MATRIX=all runs every case, FILE_PAIRS_SLICE=2/10 the second tenth of
them, and SEED chooses the harms.
"""

import itertools
import os
import random

import pytest

import file_pairs
from file_pairs import MOMENTS, files_of, harm, partition_files, shared_files
from images import Images
from outcomes import check_member, check_standalone
from repairs import IS_WHOLE_MATRIX, temporary_cluster
from sites import Site, Standalone

SEED = os.environ.get("SEED", "1")
SAMPLE = {
    "standalone": ["logs-0", "logs-1", "logs-2", "logs-3", "dispensable+logs", "hardstate+logs",
                   "hardstate+wal/folder", "deletions+groups/folder",
                   "meta/oldest-store+meta/checkpoint", "groups/oldest-store+groups/checkpoint"],
    "follower": ["logs-0", "meta/oldest-store+meta/checkpoint"],
    "leader": ["logs-1", "cluster.id+hardstate"],
}
# The first server leads all logs when an image is taken.
VICTIMS = {"standalone": 1, "leader": 1, "follower": 2}


def cases(*roles):
    part, parts = map(int, os.environ.get("FILE_PAIRS_SLICE", "1/1").split("/"))
    assert 1 <= part <= parts, "FILE_PAIRS_SLICE must be like 2/10"
    found = [pytest.param(role, case, id=f"{role}-{case.name}")
             for role in roles for case in file_pairs.cases(role != "standalone")
             if IS_WHOLE_MATRIX or case.name in SAMPLE[role]]
    return found[part - 1::parts]


def prepared(kind):
    @pytest.fixture(scope="module")
    def fixture(binary, tmp_path_factory, request):
        directory = tmp_path_factory.mktemp("pairs")
        with temporary_cluster(binary, directory, request.session, kind) as site:
            yield Images(site)
    return fixture


standalone, cluster = prepared(Standalone), prepared(Site)


def damage(images, role, case):
    """Restores an image and damages the files of one server; returns the server and the harms."""
    site, chance = images.site, random.Random(f"{SEED} {role} {case.name}")
    moment = "killed" if case.needs_crash else chance.choice(MOMENTS)
    image = images.restore(moment)
    server = site.servers[VICTIMS[role]]
    targets = [("shared", kind, server.data) for kind in case.shared]
    for topic, partitions in case.partitions.items():
        logs = site.group_logs if topic == "groups" else site.named(topic)
        targets += [(log, kind, site.folder(log, server))
                    for log, kinds in zip(logs, partitions) for kind in kinds]
    # A harm must not change which store counts as the oldest or the newest.
    candidates = [files_of(kind, folder) for _, kind, folder in targets]
    harms = []
    for (owner, kind, folder), paths in zip(targets, candidates):
        assert paths, f"{folder} of the image '{moment}' has no {kind}"
        own = random.Random(f"{SEED} {role} {case.name} {owner} {kind}")
        path = paths[int(own.random() * len(paths))]
        relative = path.relative_to(server.data)
        harms.append(harm(kind, path, {older.name: older / server.directory.name / relative
                                       for older in image.older}, own))
        print(f"{moment}, {owner}: {kind} ({path.name}) {harms[-1].name} {harms[-1].detail}")
    return server, harms


def suspects(server, harms):
    """The files that a refusal may name. An older `hardstate` may expect a write-ahead log."""
    expected = [server.data / "wal/manifest" for found in harms
                if (found.kind, found.name) == ("hardstate", "older")]
    return [found.path for found in harms] + expected


def unnoticeable(site, harms):
    """The logs of a standalone server that are rolled back together with their only witness.

    Only `hardstate` knows that a log had a later end or start, and a copy of it from the server's
    last run looks like the file itself."""
    if not any(found.kind == "hardstate" and found.is_from_last_run for found in harms):
        return []

    def is_rolled_back(log, found):
        folder, kind = site.folder(log, site.server), found.kind.rpartition("/")[2]
        if found.kind.startswith("wal/"):
            return log in site.contents
        return folder in (found.path, found.path.parent) and (
            kind == "newest store" or kind == "folder" and found.name == "older"
            or kind == "checkpoint" and log.topic == "trimmed")
    return [log for log in site.all_logs if any(is_rolled_back(log, found) for found in harms)]


@pytest.mark.parametrize("role, case", cases("standalone"))
def test_a_standalone_server_keeps_its_content_or_refuses(standalone, role, case):
    server, harms = damage(standalone, role, case)
    check_standalone(standalone.site, suspects(server, harms), unnoticeable(standalone.site, harms))


@pytest.mark.parametrize("role, case", cases("follower", "leader"))
def test_a_member_keeps_the_content_of_its_cluster_or_refuses(cluster, role, case):
    server, harms = damage(cluster, role, case)
    check_member(cluster.site, server, suspects(server, harms), is_first=role == "leader",
                 awaits_rejoin=bool(case.partitions))


@pytest.mark.parametrize("is_cluster", [False, True])
def test_the_cases_cover_each_pair_of_kinds(is_cluster):
    def kinds_of(topic, kinds):
        return [f"{topic}/{kind}" for kind in kinds]

    covered = set()
    for case in file_pairs.cases(is_cluster):
        units = [list(case.shared), *(kinds_of(topic, kinds)
                                      for topic, partitions in case.partitions.items()
                                      for kinds in partitions)]
        covered |= {frozenset(pair) for unit in units for pair in itertools.combinations(unit, 2)}
        # Files of two partitions of a topic are no pair within one log.
        covered |= {frozenset(pair) for first, second in itertools.combinations(units, 2)
                    for pair in itertools.product(first, second)
                    if len({kind.rpartition("/")[0] for kind in pair}) == 2}
    kinds = [*shared_files(is_cluster), *itertools.chain.from_iterable(
        itertools.starmap(kinds_of, partition_files(is_cluster).items()))]
    assert not set(map(frozenset, file_pairs.pairs(kinds))) - covered
    for role, sample in SAMPLE.items():
        assert set(sample) <= {case.name for case in file_pairs.cases(role != "standalone")}


@pytest.mark.parametrize("fixture", ["standalone", "cluster"])
def test_each_file_has_a_kind(request, fixture):
    images = request.getfixturevalue(fixture)
    images.restore("killed")
    site, is_cluster = images.site, fixture == "cluster"
    server = site.servers[1]
    kinds = [(kind, server.data) for kind in shared_files(is_cluster)]
    for topic, files in partition_files(is_cluster).items():
        logs = site.group_logs if topic == "groups" else site.named(topic)
        kinds += [(kind, site.folder(log, server)) for log in logs for kind in files]
    known = {path for kind, folder in kinds for path in files_of(kind, folder)}
    folders = {server.data, *(path for path in known if path.is_dir())}
    assert not {path for folder in folders for path in folder.iterdir()
                if path.is_file() and path.suffix not in (".new", ".store")} - known
