# SPDX-License-Identifier: Apache-2.0
"""`scripts/check-promises` tells what breaks programs from what does not."""

import sys

import pytest

from clients import ROOT

sys.path.insert(0, str(ROOT / "scripts"))

from promises import command_line, cumulative, http_api, metrics, pages, swift_api  # noqa: E402


@pytest.mark.parametrize("released, today, is_kept", [
    ("f(_:)  func f(_ a: Int)", "f(_:)  func f(_ a: Int) -> Int", False),
    ("f(_:)  func f(_ a: Int)", "f(_:b:)  func f(_ a: Int, b: Int = 1)", True),
    ("f(_:)  func f(_ a: Int)", "f(_:b:)  func f(_ a: Int, b: Int)", False),
    ("f()  func f()", "f(b:)  func f(b: () -> [Int] = { [1, 2] })", True),
    ("f(a:)  func f(a: Int)", "f(a:)  func f(a: Int = 1)", True),
    ("A.b  let b: Int", "A.b  var b: Int", True),
    ("A.b  var b: Int { get }", "A.b  let b: Int", True),
    ("A.b  var b: Int", "A.b  let b: Int", False),
    ("A.b  let b: Int", "A.b  let b: String", False),
    ("A.b  case b", "A.b  static var b: A { get }", True)])
def test_a_swift_declaration_may_change_as_far_as_uses_of_it_compile(released, today, is_kept):
    assert swift_api.lost({released}, {today}, {today}) == (set() if is_kept else {released})


def test_a_renamed_type_is_kept_by_an_alias():
    released = {"Old  struct Old", "Old.a  let a: Int", "f(_:)  func f(_ old: Old) -> [Old]"}
    today = {"New  struct New", "New.a  let a: Int", "f(_:)  func f(_ old: New) -> [New]"}
    alias = {"Old  typealias Old = New"}
    assert swift_api.lost(released, today, today) == released
    assert swift_api.lost(released, today | alias, today | alias) == set()
    assert swift_api.lost(released, alias, alias) == released


def test_new_cases_and_requirements_break_programs_unless_their_type_is_new():
    released = {"E  enum E", "E.a  case a", "P  protocol P"}
    today = released | {
        "E.b(_:)  case b(Int)", "P.f()  func f()", "P.f()  is required", "P.g()  func g()",
        "N  enum N", "N.a  case a"}
    assert set(swift_api.new_duties(released, today)) == {
        "E.b(_:)  is a new case", "P.f()  is required"}


def test_a_command_may_not_need_more_than_before():
    released = {"topic create  command", "topic create --sort  option"}
    duties = {"topic create --sort  is required", "topic create --size  is required"}
    new = {"topic merge  command", "topic merge --into  is required"}
    assert set(command_line.new_duties(released, released | duties | new)) == duties


def test_a_list_keeps_the_promises_of_earlier_releases(tmp_path):
    path = tmp_path / "swift/Module.txt"
    cumulative.add(path, "first", {"Old  struct Old", "f()  func f()"})
    cumulative.add(path, "second", {"New  struct New", "f()  func f()"})
    assert cumulative.read(path) == {"New  struct New", "Old  struct Old", "f()  func f()"}


def test_an_option_that_a_release_made_optional_may_not_be_required_again(tmp_path):
    path = tmp_path / "commands.txt"
    optional = {"topic create  command", "topic create --size  option"}
    duty = "topic create --size  is required"
    cumulative.add(path, "first", optional | {duty})
    cumulative.add(path, "second", optional)
    assert list(command_line.new_duties(cumulative.read(path), optional | {duty})) == [duty]


@pytest.mark.parametrize("today, is_wider", [
    ("1s to 1h", True), ("100ms to 60m", True), ("2s to 1h", False), ("1s to 59m", False)])
def test_the_range_of_a_setting_may_grow(today, is_wider):
    assert pages.has_wider_range("a  takes 1s to 1h", {f"a  takes {today}"}) == is_wider


def openapi(parameters, properties):
    """A document with one route, whose response is a recursive type."""
    node = {"$ref": "#/components/schemas/Node"}
    responses = {"200": {"content": {"application/json": {"schema": node}}}}
    return {"paths": {"/nodes": {"get": {"parameters": parameters, "responses": responses}}},
            "components": {"schemas": {"Node": {"type": "object", "properties": {
                "children": {"type": "array", "items": node}, **properties}}}}}


def test_http_promises_have_the_type_of_each_nested_field():
    sizes = {"type": "object", "additionalProperties": {"type": "integer"}}
    assert set(http_api.documented(openapi([], {"sizes": sizes}))) == {
        "GET /api/v1/nodes  is documented", "GET /api/v1/nodes response .  object",
        "GET /api/v1/nodes response .children  array", "GET /api/v1/nodes response .sizes  object",
        "GET /api/v1/nodes response .sizes.*  number"}


@pytest.mark.parametrize("is_required", [False, True])
def test_a_released_route_may_gain_only_optional_parameters(is_required):
    limit = {"name": "limit", "in": "query", "required": is_required, "schema": {"type": "integer"}}
    released, today = (set(http_api.documented(openapi(given, {}))) for given in ([], [limit]))
    assert list(http_api.new_duties(released, today)) == (
        ["GET /api/v1/nodes query:limit  is required"] if is_required else [])
    assert list(http_api.new_duties(set(), today)) == []


def test_exported_metrics_are_those_with_samples():
    scrape = """# TYPE wait histogram
wait_bucket{group="a\\",b=\\"",le="1"} 1
wait_count{group="a\\",b=\\""} 1
# TYPE idle gauge
# TYPE idle_max gauge
idle_max 3
"""
    assert set(metrics.exported(scrape)) == {
        "wait  exported as histogram", "wait  exported with label group",
        "idle_max  exported as gauge"}
