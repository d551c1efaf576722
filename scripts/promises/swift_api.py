# SPDX-License-Identifier: Apache-2.0
"""Promises about the public Swift API of the library products.

The compiler's symbol graphs of the built modules say what is public. A replaced name counts as kept
if a deprecated alias, or a static member in place of a case, still has it.
"""

import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import tempfile

LIBRARY = re.compile(r'\.library\(\s*name: "(\w+)",\s*targets: \[([^\]]*)\]')
TYPES = {"swift.struct", "swift.class", "swift.enum", "swift.protocol", "swift.typealias"}
# Every type conforms to these, or the compiler derives them.
IMPLIED = {"Copyable", "Escapable", "SendableMetatype", "BitwiseCopyable"}


def build_of(tree: pathlib.Path) -> pathlib.Path:
    """The folder with the programs and modules of a checkout."""
    return (tree / os.environ.get("CORDWOOD_BUILD", ".build/debug")).resolve()


def products(tree):
    """The modules that each library product offers."""
    for name, targets in LIBRARY.findall((tree / "Package.swift").read_text()):
        for module in re.findall(r"\w+", targets):
            yield f"{name}  module {module}"


def promised(tree):
    """The promises of each module.

    These are all declarations of the products' modules, and types of other modules in them.
    """
    modules = [line.split()[-1] for line in products(tree)]
    graphs = Graphs(tree)
    graphs.load(modules)
    result = {module: set(graphs.lines(module)) for module in modules}
    seen = {identifier for module in modules for identifier in graphs.names[module]}
    waiting = [symbol for module in modules for symbol in graphs.symbols[module]]
    while waiting:
        for identifier in referenced(waiting.pop()) - seen:
            seen.add(identifier)
            module = graphs.module(identifier)
            if module is None:
                continue
            graphs.load([module])
            # A type comes with the one around it, and with all members.
            outermost = graphs.names[module][identifier].split(".")[0]
            waiting += [symbol for symbol in graphs.symbols[module]
                        if symbol["pathComponents"][0] == outermost]
            result.setdefault(module, set()).update(
                line for line in graphs.lines(module) if re.match(rf"{outermost}[. ]", line))
    return result


def referenced(symbol):
    return {fragment["preciseIdentifier"] for fragment in symbol["declarationFragments"]
            if "preciseIdentifier" in fragment}


def offered(tree, modules):
    """What each module offers today; nothing for a module that is gone."""
    graphs = Graphs(tree)
    for module in set(modules) - graphs.own:
        if any((tree / "Sources").rglob(f"{module}/*.swift")):
            raise LookupError(f"{module} is not built: swift build")
    graphs.load([module for module in modules if module in graphs.own])
    return {module: set(graphs.lines(module)) if module in graphs.symbols else set()
            for module in modules}


class Graphs:
    """Symbol graphs of the modules that a checkout has built."""

    def __init__(self, tree):
        build = build_of(tree)
        self.modules = build / "Modules"
        self.own = {path.name for path in (tree / "Sources").glob("*/*")
                    if path.is_dir() and (self.modules / f"{path.name}.swiftmodule").exists()}
        maps = [path for path in build.glob("*.build/module.modulemap")
                if not path.parent.name.endswith("-tool.build")]
        for folder in [tree / "Sources", *(build.parents[1] / "checkouts").glob("*/Sources")]:
            maps += folder.rglob("module.modulemap")
        self.flags = [flag for path in maps for flag in ("-Xcc", f"-fmodule-map-file={path}")]
        self.symbols, self.names, self.relations = {}, {}, {}

    def load(self, modules):
        missing = [module for module in modules if module not in self.symbols]
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as threads:
            for module, graphs in zip(missing, threads.map(self._extract, missing)):
                symbols = [symbol for graph in graphs for symbol in graph["symbols"]]
                self.symbols[module] = symbols
                self.names[module] = {symbol["identifier"]["precise"]:
                                      ".".join(symbol["pathComponents"]) for symbol in symbols}
                self.relations[module] = [relation for graph in graphs
                                          for relation in graph["relationships"]]

    def _extract(self, module):
        with tempfile.TemporaryDirectory() as folder:
            command = ["swift", "symbolgraph-extract", "-module-name", module, "-I", self.modules,
                       "-target", target(), "-output-dir", folder,
                       "-minimum-access-level", "public",
                       "-skip-inherited-docs", "-skip-synthesized-members",
                       "-experimental-allowed-reexported-modules=" + ",".join(sorted(self.own)),
                       *self.flags]
            # The driver leaves an empty folder behind.
            result = subprocess.run(command, capture_output=True, text=True,
                                    env={**os.environ, "TMPDIR": folder})
            if result.returncode:
                raise LookupError(f"the symbols of {module} cannot be read: {result.stderr[:2000]}")
            return [json.loads(path.read_text()) for path in pathlib.Path(folder).glob("*.json")]

    def module(self, identifier):
        """The own module that declares a symbol, or None."""
        match = re.match(r"s:(\d+)", identifier)
        name = identifier[match.end():match.end() + int(match[1])] if match else None
        return name if name in self.own else None

    def lines(self, module):
        names = self.names[module]
        required = {relation["source"] for relation in self.relations[module]
                    if relation["kind"] == "requirementOf"}
        requirements, others = set(), set()
        for symbol in self.symbols[module]:
            identifier = symbol["identifier"]["precise"]
            line = f"{names[identifier]}  {declaration(symbol)}"
            (requirements if identifier in required else others).add(line)
        yield from requirements | others
        # Without a default implementation, conforming types must have these.
        for line in requirements - others:
            yield f"{line.partition('  ')[0]}  is required"
        for relation in self.relations[module]:
            goal = relation.get("targetFallback", names.get(relation["target"], ""))
            goal = goal.removeprefix("Swift.")
            if relation["kind"] == "conformsTo" and goal and goal not in IMPLIED:
                source = names.get(relation["source"], relation.get("sourceFallback"))
                yield f"{source}  conforms to {goal}"


def target():
    return f"{os.uname().machine}-unknown-linux-gnu"


def declaration(symbol):
    """The declaration as one line, with the full path of a type's name."""
    path, words = ".".join(symbol["pathComponents"]), []
    for fragment in symbol["declarationFragments"]:
        is_name = fragment["kind"] == "identifier" and symbol["kind"]["identifier"] in TYPES
        words.append(path if is_name else fragment["spelling"])
    text = " ".join("".join(words).split())
    return text.removeprefix("@discardableResult ")


def lost(promises, today, everything):
    """The promises that a module does not keep; `everything` is what all modules offer."""
    renamed = {path: goal for line in everything
               for path, goal in re.findall(r"^(\S+)  typealias \S+ = ([A-Z][\w.]*)$", line)}
    missing = {line for line in promises - today if not line.endswith("  is required")}
    if missing and renamed:
        renamed_today = {rename(line, renamed) for line in everything}
        missing = {line for line in missing if rename(line, renamed) == line
                   or not is_kept(rename(line, renamed), renamed_today)}
    return {line for line in missing if not is_kept(line, today)}


def rename(line, renamed):
    """Replaces aliases by the types that they stand for."""
    for path, goal in renamed.items():
        line = re.sub(rf"(?<![\w.]){re.escape(path)}(?!\w)", goal, line)
    return line


def is_kept(promise, today):
    """Whether a declaration is there, or one that takes the same uses."""
    if promise in today:
        return True
    subject, _, old = promise.partition("  ")
    base = subject.partition("(")[0]
    for line in today:
        other, _, new = line.partition("  ")
        if other.partition("(")[0] != base:
            continue
        if other == subject and old.startswith("case ") and new.startswith("static "):
            return True
        if (is_read_only(old) or new.endswith(" { get set }")) and (
                without_accessors(old) == without_accessors(new)):
            return True
        if takes_the_same_calls(split(old), split(new)):
            return True
    return False


def is_read_only(text):
    return re.match(r"(static )?let ", text) or text.endswith(" { get }")


def without_accessors(text):
    """A property without the words that say whether it can be set."""
    return re.sub(r"^(static )?(let|var) |( \{ get( set)? \})?$", r"\1", text)


def takes_the_same_calls(old, new):
    """Whether the new parameters are the old ones and others with defaults."""
    if (old[0], old[2]) != (new[0], new[2]):
        return False
    rest = list(old[1])
    for parameter in new[1]:
        if rest and rest[0] in (parameter, parameter.partition(" = ")[0]):
            rest.pop(0)
        elif " = " not in parameter:
            return False
    return not rest


def split(text):
    """A function's declaration as the text before its parameters, these, and the text behind."""
    start, depth, parameters = text.find("("), 0, [""]
    for position, character in enumerate(text):
        if position < start or start < 0:
            continue
        is_arrow = character == ">" and text[position - 1] == "-"
        depth += (character in "([{<") - (character in ")]}>" and not is_arrow)
        if depth == 0:
            parameters = [item.strip() for item in parameters if item.strip()]
            return text[:start], parameters, text[position + 1:]
        if depth == 1 and character == ",":
            parameters.append("")
        elif position > start:
            parameters[-1] += character
    return text, [], ""


def new_duties(promises, today):
    """What programs did not have to do: handle a new case, or implement a new requirement."""
    known = {line.partition("  ")[0] for line in promises}
    for line in today - promises:
        subject, _, detail = line.partition("  ")
        if subject.partition("(")[0].rpartition(".")[0] in known:
            if detail.startswith("case ") and subject not in known:
                yield f"{subject}  is a new case"
            elif detail == "is required":
                yield line
