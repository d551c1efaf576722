# SPDX-License-Identifier: Apache-2.0
"""Administrative changes, and the states that they permit at the servers.

A subject is a topic or an access rule. Its state maps aspects, such as a setting or the number of
partitions, to values. A subject that does not exist has no state.
"""

import threading

EXISTS = "exists"


class Ledger:
    """The changes of one operator. Changes of one aspect must not overlap. Any thread may call."""

    def __init__(self):
        self.lock = threading.Lock()
        self.acknowledged = {}  # subject -> aspect -> value of the last acknowledged change
        self.unknown = {}  # (subject, aspect) -> values of attempts with an unknown outcome
        self.count = 0

    def acknowledge(self, subject, values):
        with self.lock:
            self.count += 1
            self.acknowledged.setdefault(subject, {}).update(values)

    def doubt(self, subject, values):
        """Notes a failed attempt. It may take effect at any time, even after later changes."""
        with self.lock:
            self.acknowledged.setdefault(subject, {EXISTS: False})
            for aspect, value in values.items():
                self.unknown.setdefault((subject, aspect), set()).add(value)

    def subjects(self):
        with self.lock:
            return list(self.acknowledged)

    def permitted(self, subject):
        """The values that each aspect may have."""
        with self.lock:
            values = self.acknowledged[subject]
            # Only a late creation can undo a deletion, and earlier changes are gone then.
            aspects = values if values[EXISTS] else [EXISTS]
            return {aspect: {values[aspect], *self.unknown.get((subject, aspect), ())}
                    for aspect in aspects}


def check_server(ledger, subjects, server, states):
    """A server has a permitted state of each subject, and no subject that nobody has created."""
    for subject in subjects:
        state = states.get(subject)
        permitted = ledger.permitted(subject)
        if (state is not None) not in permitted.pop(EXISTS):
            yield f"{subject} {'is missing' if state is None else 'still exists'} at {server}"
        elif state is not None:
            for aspect, values in permitted.items():
                if state.get(aspect) not in values:
                    expected = " or ".join(sorted(map(str, values)))
                    yield f"{subject}: {aspect} is {state.get(aspect)} at {server}, not {expected}"
    for subject in sorted(set(states) - set(ledger.subjects())):
        yield f"{subject} exists at {server}, but was never created"


def check_agreement(subjects, states_by_server):
    """A change with an unknown outcome has taken effect at all servers or at none."""
    for subject in subjects:
        (first, state), *others = [(server, states.get(subject))
                                   for server, states in states_by_server.items()]
        for server, other in others:
            if other != state:
                yield f"{subject} is {state} at {first}, and {other} at {server}"
                break


def check_retained(topic, acknowledged, found):
    """Records that were written after retention was raised are still there."""
    for (partition, offset), value in sorted(acknowledged.items()):
        if (offset, value) not in found[partition]:
            yield (f"{topic}-{partition}: the record at offset {offset} is gone, although "
                   "retention was raised before it was written")


def check_limit(topic, limit, accepted):
    """Each partition accepts the batches within its size limit, and no others."""
    for (partition, size), is_accepted in sorted(accepted.items()):
        if is_accepted != (size < limit):
            yield (f"{topic}-{partition} {'accepts' if is_accepted else 'refuses'} a record of "
                   f"{size} bytes, and max.message.bytes is {limit}")
