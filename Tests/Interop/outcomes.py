# SPDX-License-Identifier: Apache-2.0
"""The allowed outcomes of a start with damaged files: the same content, or a helpful refusal."""

import pathlib
import re
from collections.abc import Iterable, Iterator

from kafka.protocol.consumer import OffsetFetchRequest

from damage import Log
from kafka_wire import NONE, Wire
from server import Server
from sites import Site, Standalone, Verdict, errors, launch

REMEDY = re.compile(r"cordwood (debug|cluster) \w+|backup|docs/durability\.md")
REJOIN = "requesting to rejoin"


def names_any(text: str, server: Server, paths: Iterable[pathlib.Path]) -> bool:
    """Whether a text names one of these files, or its folder: a lost file's name may be unknown."""
    return any(str(path if path.parent in (server.data, server.data / "partitions")
                   else path.parent) in text for path in paths)


def check_refusal(text: str, server: Server, paths: list[pathlib.Path]) -> None:
    assert names_any(text, server, paths), f"the refusal names no damaged file:\n{text}"
    assert REMEDY.search(text), f"the refusal names no remedy:\n{text}"


def check_refused_start(server: Server, verdict: Verdict, paths: list[pathlib.Path]) -> None:
    text = "\n".join(errors(server))
    assert server.process.returncode > 0, f"the server has crashed:\n{text}"
    check_refusal(text, server, paths)
    assert not verdict.is_sound, f"debug verify accepts a directory that a start refuses:\n{text}"


def check_standalone(site: Standalone, paths: list[pathlib.Path],
                     excused: Iterable[Log] = ()) -> None:
    """Starts a standalone server with these damaged files. Excused logs may be silently older."""
    server = site.server
    verdict = Verdict(server)
    if not launch(server):
        return check_refused_start(server, verdict, paths)
    site.check_topics()
    site.check_rules()
    failures = []
    for log in [*site.contents, *site.group_logs]:
        try:
            check = _check_groups if log in site.group_logs else _check_partition
            is_refused = check(site, log, paths, log in excused)
            assert not is_refused or _is_found(site, server, log, verdict, paths), (
                f"is refused, but debug verify says: {verdict.text}")
        except AssertionError as error:
            failures.append(f"{log}: {error}")
    assert not failures, "\n".join(failures)
    # Damage that no reader meets is left to the scrubber.
    site.wait_for(lambda: _unreported(site, server, verdict, paths))
    if verdict.is_sound:
        assert not errors(server) or names_any(verdict.text, server, paths), (
            f"debug verify finds nothing, but the start reports: {errors(server)}")


def _check_partition(site: Standalone, log: Log, paths: list[pathlib.Path],
                     is_excused: bool) -> bool:
    """Returns whether the server refuses to read or to write the partition."""
    expected = site.contents[log]
    reading = site.read(site.server, [log])[log]
    assert not reading.invented(expected), f"returns other records: {reading.records}"
    if is_excused and list(reading.differences(expected)):
        return False
    assert reading.start in (-1, expected.start), f"begins at {reading.start}, not {expected.start}"
    found = list(reading.differences(expected))
    assert reading.error_code != NONE or not found or site.read_refusal(log), found
    refusal = site.refusal_of(log)
    assert refusal or not found, found
    if refusal:
        check_refusal(refusal, site.server, paths)
    return bool(refusal)


def _check_groups(site: Standalone, log: Log, paths: list[pathlib.Path], is_excused: bool) -> bool:
    """Returns whether the server refuses to tell the committed offsets."""
    def refusal() -> str:
        return "\n".join(line for line in errors(site.server)
                         if str(site.folder(log, site.server)) in line)

    def is_served() -> bool:
        with Wire(site.server) as wire:
            answer = wire.ask(OffsetFetchRequest(
                version=7, group_id=next(iter(site.offsets)), topics=None, require_stable=False))
        return answer.error_code == NONE
    site.wait_for(lambda: [] if is_served() or refusal() else ["the groups are not served"])
    if is_served():
        if not is_excused:
            site.check_offsets()
        return False
    check_refusal(refusal(), site.server, paths)
    return True


def _is_found(site: Site, server: Server, log: Log, verdict: Verdict,
              paths: list[pathlib.Path]) -> bool:
    """Whether `debug verify` has found damage in a log, or in a file that all logs depend on."""
    shared = [path for path in paths if "partitions" not in path.relative_to(server.data).parts]
    return not verdict.is_sound and (
        site.folder(log, server) in verdict.damaged
        or names_any(verdict.text, server, [*shared, site.folder(log, server) / "file"]))


def _unreported(site: Site, server: Server, verdict: Verdict,
                paths: list[pathlib.Path]) -> Iterator[str]:
    """The findings of `debug verify` that the server has not reported."""
    text = "\n".join(errors(server))
    if not verdict.is_sound and not text:
        yield f"the server reports no error, but debug verify says: {verdict.text}"
    for log in site.logs:
        folder = site.folder(log, server)
        if folder in verdict.damaged and str(folder) not in text and f'"{log}"' not in text:
            yield f"the server does not report {log}, but debug verify says: {verdict.text}"


def check_member(site: Site, server: Server, paths: list[pathlib.Path], is_first: bool = False,
                 awaits_rejoin: bool = True) -> None:
    """Starts a member with these damaged files, before or after the servers that are not running.

    A rejoin takes over 30 s and reads none of the old files. Without `awaits_rejoin`, the server's
    request for it counts as a refusal whose remedy is automatic."""
    def start_others() -> None:
        stopped = [other for other in site.others(server) if other not in site.running()]
        for other in stopped:
            other.launch()
        for other in stopped:
            other.wait_until_ready()

    verdict = Verdict(server)
    if not is_first:
        start_others()
    is_ready = launch(server, until=REJOIN)
    if not is_ready and not server.is_running():
        return check_refused_start(server, verdict, paths)
    if not is_ready:
        text = "\n".join(errors(server))
        assert names_any(text, server, paths), f"the server names no damaged file:\n{text}"
        assert not verdict.is_sound, f"debug verify finds nothing, but the server says:\n{text}"
        if not awaits_rejoin:
            return None
    start_others()
    try:
        server.wait_until_ready()
        if is_ready:
            site.wait_for(lambda: _unreported(site, server, verdict, paths))
        site.wait_until_healthy()
    except AssertionError:
        if server.is_running():
            raise
        # Only the other servers can tell that an identity is outdated or wrong.
        return check_refusal("\n".join(errors(server)), server, [server.data / "file", *paths])
    site.check_leading(server)
    site.stop_and_verify()
