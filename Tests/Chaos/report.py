# SPDX-License-Identifier: Apache-2.0
"""How long each kind of fault kept a partition from acknowledging records."""

import bisect


class Timeline:
    """Faults with their moments. Each lasts until the next one begins."""

    def __init__(self):
        self.faults = []  # (moment, fault)

    def add(self, moment, fault):
        self.faults.append((moment, fault))

    def gaps(self, writers, end):
        """For each fault, the longest time that a partition had no acknowledgement, its begin and the
        partition."""
        moments = [moment for moment, _ in self.faults]
        longest = [(0.0, end, "")] * len(moments)
        for writer in writers:
            for partition, times in writer.times.items():
                for before, after in zip(times, [*times[1:], end]):
                    # A gap belongs to the fault that was there for most of it.
                    first = max(0, bisect.bisect_right(moments, before) - 1)
                    last = bisect.bisect_right(moments, after)
                    if last == 0:
                        continue
                    shares = {index: min(after, (moments + [end])[index + 1]) - max(before, moments[index])
                              for index in range(first, last)}
                    index = max(shares, key=shares.get)
                    longest[index] = max(
                        longest[index], (after - before, before, f"{writer.topic}-{partition}"))
        return longest

    def table(self, writers, began, end):
        kinds = {}
        for (_, fault), gap in zip(self.faults, self.gaps(writers, end)):
            kinds.setdefault(fault.kind, []).append(gap)
        lines = ["                     longest time without an acknowledgement",
                 "fault               times     median   longest   where and when"]
        for kind, gaps in sorted(kinds.items()):
            gaps.sort()
            length, moment, place = gaps[-1]
            lines.append(f"{kind:18}  {len(gaps):5}   {gaps[len(gaps) // 2][0]:6.1f} s  {length:6.1f} s   "
                         f"{place} from {moment - began:.1f} s on")
        return "\n".join(lines)
