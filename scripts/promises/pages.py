# SPDX-License-Identifier: Apache-2.0
"""Promises about settings, error codes and Kafka's requests.

They come from the generated pages in docs/reference, and from the two switches in Sources that map
error codes to gRPC and Kafka.
"""

import re

ENTRY = re.compile(r"^### `?([^`\n]+)`?\n(.*?)(?=^##|\Z)", re.MULTILINE | re.DOTALL)
FIELD = re.compile(r"^- ([^:\n]+): (.+)$", re.MULTILINE)
TOPIC_SETTING = re.compile(r"^\| `([^`]+)` \| (.+?) \| `([^`]*)` \|(?: .+ \|)?$", re.MULTILINE)
VARIABLE = re.compile(r"^\| `([A-Z_]+)` \|", re.MULTILINE)
API_KEY = re.compile(r"^\| (\d+) \| (\w+) \| (\d+)(?: to (\d+))? \|$", re.MULTILINE)
ERROR_NAME = re.compile(r"^    case (\w+) = (\d+)$", re.MULTILINE)
BRANCH = re.compile(r"case ((?:\.\w+,?\s*)+):\s*(?:self = )?\.(\w+)")
RANGE = re.compile(
    r"\b(?P<low>\d+)(?P<low_unit>[A-Za-z]*) (?:to (?P<high>\d+)(?P<high_unit>[A-Za-z]*)|or more)")
# Words that a setting takes literally, beside a range or a path.
LITERAL = re.compile(r"(?<![\w-])(-1|true|false|nothing|none|fsync|interval|os|host:port)\b")
UNITS = {"": 1, "ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000,
         "B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40}


def settings(tree):
    text = (tree / "docs/reference/settings.md").read_text()
    # The recorded promises use the page's earlier terms.
    text = re.sub(r"(Default:|, or) empty\b", r"\1 nothing", text).replace("- Valid values:", "- Takes:")
    for key, body in ENTRY.findall(text):
        fields = dict(FIELD.findall(body))
        yield f"{key}  variable {fields['Variable'].strip('`')}"
        yield f"{key}  default {fields['Default'].replace('`', '')}"
        yield from values(key, fields["Takes"])
    for key, takes, default in TOPIC_SETTING.findall(text):
        yield f"topic setting {key}  default {default}"
        yield from values(f"topic setting {key}", takes)
    for variable in VARIABLE.findall((tree / "docs/reference/cli.md").read_text()):
        yield f"environment  variable {variable}"


def values(subject, takes):
    """The words and ranges that a setting takes."""
    if takes.startswith("one of "):
        words = takes.removeprefix("one of ").split(", ")
    else:
        words = LITERAL.findall(takes) + [match[0] for match in RANGE.finditer(takes)]
    for word in words:
        yield f"{subject}  takes {word}"


def has_wider_range(promise, today):
    """Whether a setting takes a range today that contains the promised one."""
    subject, _, detail = promise.partition("  ")
    old = RANGE.fullmatch(detail.removeprefix("takes "))
    news = [RANGE.fullmatch(line.removeprefix(f"{subject}  takes ")) for line in today if old]
    return any(size(new, "low") <= size(old, "low") and size(old, "high") <= size(new, "high")
               for new in news if new)


def size(match, end):
    if match[end] is None:
        return float("inf")
    return int(match[end]) * UNITS.get(match[f"{end}_unit"], 1)


def errors(tree):
    text = (tree / "docs/reference/errors.md").read_text()
    names = {name: f"CW-{number}" for name, number in
             ERROR_NAME.findall(source(tree, "ErrorCode.swift"))}
    for code, body in ENTRY.findall(text):
        fields = dict(FIELD.findall(body))
        yield f"{code}  exit status {fields['Exit status']}"
        yield f"{code}  can succeed later: {fields['The same request can succeed later']}"
    for name, code in names.items():
        yield f"{code}  name {name}"
    for protocol, file in [("gRPC", "Fault+Status.swift"), ("Kafka", "KafkaErrorCode+Fault.swift")]:
        # The first switch of the file is the mapping.
        mapping = re.split(r"\n    }\n", source(tree, file))[0]
        for cases, status in BRANCH.findall(re.sub(r"//.*", "", mapping)):
            for name in re.findall(r"\w+", cases):
                yield f"{names[name]}  {protocol} status {status}"


def source(tree, name):
    """The text of the Swift file with this name, in any folder."""
    paths = sorted((tree / "Sources").rglob(name))
    if len(paths) != 1:
        raise LookupError(f"{len(paths)} files in Sources are named {name}, not one")
    return paths[0].read_text()


def kafka(tree):
    text = (tree / "docs/reference/kafka.md").read_text()
    for key, name, first, last in API_KEY.findall(text):
        for version in range(int(first), int(last or first) + 1):
            yield f"{name} ({key})  version {version}"
