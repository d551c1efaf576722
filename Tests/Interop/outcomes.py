# SPDX-License-Identifier: Apache-2.0
"""The allowed outcomes of a start with damaged files: the same content, or a helpful refusal.

The server's log omits repeated messages, so no check relies on a line for each partition.
"""

import pathlib
import re
import shutil
from collections.abc import Collection, Iterable, Iterator

from kafka.protocol.consumer import OffsetFetchRequest

from clients import topics
from damage import METADATA_LOG, Log
from kafka_wire import NONE, Wire
from repairs import SECONDS
from server import Server
from sites import Site, Standalone, Verdict, errors, launch

REMEDY = re.compile(r"cordwood (debug|cluster) \w+|backup|empty data directory|docs/durability\.md")
REJOIN = "requesting to rejoin"
REPAIR = re.compile(r'"msg":"(?:rebuilding a replica|damaged records).*"partition":"([^"]+)"')


def names_any(text: str, server: Server, paths: Iterable[pathlib.Path]) -> bool:
    """Whether a text names one of these files, or its folder: a lost file's name may be unknown."""
    def name(path: pathlib.Path) -> str:
        relative = path.relative_to(server.data)
        if len(relative.parts) > 1 and relative.parent.name != "partitions":
            return f"/{relative.parent}"
        return path.name if "." in path.name else f"/{relative}"
    return any(name(path) in text for path in paths)


def check_refused_start(server: Server, paths: list[pathlib.Path]) -> None:
    text = "\n".join(errors(server))
    assert server.process.returncode > 0, f"the server has crashed:\n{text}"
    assert names_any(text, server, paths), f"the refusal names no damaged file:\n{text}"
    assert REMEDY.search(text), f"the refusal names no remedy:\n{text}"


def check_standalone(site: Standalone, paths: list[pathlib.Path],
                     excused: Collection[Log] = ()) -> None:
    """Starts a standalone server with these damaged files. Excused logs may be silently older."""
    server = site.server
    verdict = Verdict(server.binary, server.data)
    if not launch(server):
        check_refused_start(server, paths)
        assert not verdict.is_sound, f"debug verify finds nothing, unlike a start: {errors(server)}"
        return
    if METADATA_LOG not in excused:
        site.check_topics()
        site.check_rules()
    failures, refused = [], {}
    for log in [*site.contents, *site.group_logs]:
        folder = site.folder(log, server)
        own = [path for path in paths if folder in (path, path.parent)
               or "partitions" not in path.relative_to(server.data).parts]
        # With an older write-ahead log, only the store shows that records are missing.
        own += [folder for path in paths if path.is_relative_to(server.data / "wal")]
        try:
            refuse = _refusal_of_groups if log in site.group_logs else _refusal_of_partition
            if refusal := refuse(site, log, log in excused):
                refused[log] = refusal
                assert names_any(refusal, server, own), f"no damaged file is named: {refusal}"
                assert folder in verdict.damaged or not verdict.is_sound and names_any(
                    verdict.text, server, own), f"debug verify has not found this: {refusal}"
        except AssertionError as error:
            failures.append(f"{log}: {str(error).splitlines()[0]}")
    assert not failures, "\n".join(failures)
    if unadvised := [log for log, text in refused.items() if not REMEDY.search(text)]:
        site.wait_for(lambda: [] if REMEDY.search(site.run("cluster", "status").stdout) else [
            f"neither its error nor the status names a remedy for {unadvised[0]}"])
    site.wait_for(lambda: _unreported(site, verdict, refused))
    if verdict.is_sound:
        assert not errors(server), f"debug verify finds nothing, unlike a start: {errors(server)}"
    else:
        site.wait_for(lambda: [] if refused or errors(server) else [
            f"the server finds nothing, unlike debug verify: {verdict.text}"])


def _refusal_of_partition(site: Standalone, log: Log, is_excused: bool) -> str:
    """Reads a partition and appends to it; returns the server's error, if there is one."""
    expected = site.contents[log]
    reading = site.read(site.server, [log])[log]
    assert not reading.invented(expected), f"returns other records: {reading.records}"
    found = list(reading.differences(expected))
    if is_excused and found:
        return site.read_refusal(log)
    assert reading.start in (-1, expected.start), f"begins at {reading.start}, not {expected.start}"
    refusal = site.read_refusal(log)
    assert refusal or not found, found
    return refusal or site.write_refusal(log)


def _refusal_of_groups(site: Standalone, log: Log, is_excused: bool) -> str:
    """Compares the committed offsets; returns the server's error, if there is one."""
    def refusal() -> str:
        return "\n".join(line for line in errors(site.server) if "consumer groups" in line)

    def is_served() -> bool:
        with Wire(site.server) as wire:
            answer = wire.ask(OffsetFetchRequest(
                version=7, group_id=next(iter(site.offsets)), topics=None, require_stable=False))
        return answer.error_code == NONE
    site.wait_for(lambda: [] if is_served() or refusal() else ["the groups are not served"])
    if not is_served():
        return refusal()
    if not is_excused:
        site.check_offsets()
    return ""


def _unreported(site: Standalone, verdict: Verdict, refused: Collection[Log]) -> Iterator[str]:
    """The findings of `debug verify` that no reader has met, until the scrubber has."""
    for log in site.all_logs:
        folder = site.folder(log, site.server)
        if folder not in verdict.damaged or log in refused:
            continue
        if log in site.contents:
            with site.connect() as client:
                state = client.topics.DescribeTopic(topics.DescribeTopicRequest(name=log.topic),
                                                    timeout=SECONDS).partitions[log.partition]
            if state.damaged or state.state != "online":
                continue
        if str(folder) not in "\n".join(errors(site.server)):
            yield f"the server does not report {log}: {verdict.about(folder)}"


def check_member(site: Site, server: Server, paths: list[pathlib.Path], is_first: bool = False,
                 awaits_rejoin: bool = True) -> None:
    """Starts a member with these damaged files, before or after the servers that are not running.

    A rejoin takes over 30 s and uses none of the old files. Without `awaits_rejoin`, the server's
    request for it counts as a refusal whose remedy is automatic."""
    def start_others() -> None:
        stopped = [other for other in site.others(server) if other not in site.running()]
        for other in stopped:
            other.launch()
        for other in stopped:
            other.wait_until_ready()

    verdict = Verdict(server.binary, server.data)
    if not is_first:
        start_others()
    is_ready = launch(server, until=REJOIN)
    if not is_ready:
        text = "\n".join(errors(server))
        assert not verdict.is_sound, f"debug verify finds nothing, unlike a start:\n{text}"
        if not server.is_running():
            return check_refused_start(server, paths)
        assert names_any(text, server, paths), f"the server names no damaged file:\n{text}"
        if not awaits_rejoin:
            return None
    start_others()
    try:
        server.wait_until_ready()
        site.wait_until_healthy()
    except AssertionError:
        if server.is_running():
            raise
        # Only the other servers can tell that an identity is outdated or wrong.
        return check_refused_start(server, paths)
    if is_ready and not verdict.is_sound:
        site.wait_for(lambda: _unrepaired(site, server))
    # With an older journal, only the leader can tell that a log is incomplete.
    if is_ready and server.data / "hardstate" not in paths:
        repaired = REPAIR.findall(server.log())
        unknown = [str(log) for log in site.all_logs
                   if str(log) in repaired and site.folder(log, server) not in verdict.damaged]
        assert not unknown, f"debug verify has found nothing in the repaired logs {unknown}"
    site.check_leading(server)
    return site.stop_and_verify()


def _unrepaired(site: Site, server: Server) -> list[str]:
    """The damage that a running server still has. The scrubber finds what no reader meets."""
    copy = site.snapshot(server, server.directory / "copy")
    verdict = Verdict(server.binary, copy)
    shutil.rmtree(copy)
    return [] if verdict.is_sound else [verdict.text]
