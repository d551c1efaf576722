# SPDX-License-Identifier: Apache-2.0
"""Data directories with a varied history, prepared once and restored for each case of damage."""

import copy
import os
import pathlib
import shutil
import typing
from collections.abc import Iterator

from clients import access
from damage import Log, Replica, recorded_ends
from file_pairs import PARTITIONS
from repairs import SECONDS
from sites import COMPACTED, Site, Verdict

# The attributes in which a site remembers what it has acknowledged.
KNOWLEDGE = ("contents", "records", "offsets", "principals", "producer", "sequences")
STANDALONE_GROUPS = (b"cordgrps".hex() + "0" * 16, 0)


class Image(typing.NamedTuple):
    """A folder with a copy of each data directory, their content, and the earlier such folders."""

    folder: pathlib.Path
    knowledge: dict[str, object]
    older: list[pathlib.Path]


class Images:
    """The images `stopped` and `killed` of a site, in which the first server leads all logs."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.images: dict[str, Image] = {}
        site.start()
        self._fill()
        self._stop("early")
        self._start()
        self._delete()
        self._stop("stopped")
        # A flush of the write-ahead log may come between the last records and the crash.
        assert any(self._crash() for _ in range(5)), "the write-ahead log has no records to replay"

    def restore(self, name: str) -> Image:
        """Kills the servers, and gives them the directories of an image."""
        image = self.images[name]
        self.site.kill()
        for server in self.site.servers.values():
            shutil.rmtree(server.data)
            shutil.copytree(image.folder / server.directory.name, server.data)
        vars(self.site).update(copy.deepcopy(image.knowledge))
        return image

    def _take(self, name: str) -> None:
        site = self.site
        folder = site.servers[1].directory.with_name(name)
        shutil.rmtree(folder, ignore_errors=True)
        for server in site.servers.values():
            site.snapshot(server, folder / server.directory.name)
        knowledge = copy.deepcopy({key: getattr(site, key) for key in KNOWLEDGE})
        older = [image.folder for image in self.images.values()]
        self.images[name] = Image(folder, knowledge, older)

    def _start(self) -> None:
        for server in self.site.servers.values():
            server.launch()
        for server in self.site.servers.values():
            server.wait_until_ready()
        self.site.wait_until_healthy()
        self._lead()

    def _lead(self) -> None:
        self.site.lead(dict.fromkeys([*self.site.contents, *self.site.group_logs], 1))

    def _stop(self, name: str) -> None:
        self.site.check_all()
        for server in self.site.servers.values():
            server.process.terminate()
        for server in self.site.servers.values():
            assert server.wait(SECONDS) == 0, server.log()[-5_000:]
        self._take(name)

    def _fill(self) -> None:
        """Gives each log closed segments."""
        site = self.site
        self._fill_metadata()
        logs = site.topic("plain", PARTITIONS) + site.topic("trimmed", PARTITIONS)
        table = site.topic("table", PARTITIONS, **COMPACTED)
        site.offsets_topic = "plain"
        for name in ("deleted-early", "deleted"):
            site.put(site.topic(name), b"a")
        site.delete_topic("deleted-early")
        for log in site.group_logs:
            self._fill_groups(log)
        site.put(logs + table, b"a", b"b", b"purged")
        site.roll(logs + table)
        site.put(logs + table, b"a", b"c", b"d")
        site.transact(logs)

    def _fill_metadata(self) -> None:
        site = self.site
        site.fill_metadata()
        site.repeat(lambda client: client.access.RemoveAccessRules(
            access.RemoveAccessRulesRequest(), timeout=SECONDS))
        site.principals.clear()

    def _fill_groups(self, log: Log) -> None:
        site = self.site
        site.commit(log)
        group = site.commit(log, PARTITIONS)
        while any(len(list(site.folder(log, server).glob("*.store"))) < 2
                  for server in site.running()):
            site.commit(log, PARTITIONS, 4_000, group)
        site.commit(log, PARTITIONS, group=group)

    def _delete(self) -> None:
        """Deletes records, a key and a topic that the earlier copies have."""
        site = self.site
        logs = site.named("plain") + site.named("trimmed")
        site.roll(logs)
        site.put(logs, b"e")
        site.roll(logs)
        site.append_to_all()
        self._take("running")
        site.purge(site.named("table"), b"purged")
        for log in site.named("trimmed"):
            # The record is in the middle of a batch, in a later segment than the first.
            site.trim(log, next(offset for offset, (key, _) in site.contents[log].records.items()
                                if key == b"c"))
        site.delete_topic("deleted")
        site.topic("late")
        site.transact(logs)
        site.append_to_all()

    def _crash(self) -> bool:
        """Takes the image `killed`; returns whether its last records need the write-ahead log."""
        site = self.site
        self.restore("stopped")
        for name in ("restarted", "killed"):
            self.images.pop(name, None)
        self._start()
        site.append_to_all()
        self._take("restarted")
        site.append_to_all()
        site.check_records(site.contents)
        site.wait_for(self._unrecorded_ends)
        site.kill()
        cut = [self._cut_last_batch(data) for data in site.directories]
        self._take("killed")
        return all(cut) and all(Verdict(site.binary, data).is_sound for data in site.directories)

    def _unrecorded_ends(self) -> Iterator[str]:
        """The logs whose end is not in a journal yet, so that its loss could not be noticed."""
        site = self.site
        for server in site.running():
            ends = recorded_ends(server.data)
            for log in [*site.contents, *site.group_logs]:
                folder = site.folder(log, server)
                key = STANDALONE_GROUPS if folder.name == "groups" else log[1:]
                if ends.get(key, 0) < Replica(folder).batches()[-1].end_offset:
                    yield f"the journal of {server.directory.name} lacks the end of {log}"

    def _cut_last_batch(self, data: pathlib.Path) -> bool:
        """Takes from the segments what a power cut may; returns whether there was anything."""
        logged = b"".join(path.read_bytes() for path in data.glob("wal/[0-9]*"))
        batches = [Replica(log.folder(data)).batches()[-1]
                   for log, content in self.site.contents.items()
                   if content.records[content.end - 1][1] in logged]
        for batch in batches:
            os.truncate(batch.store, batch.position)
        return bool(batches)
