# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The stage runner of .ci/run and .ci/soak, and the stages that both use. Source this file in the
# root of the repository. The stage `power-cuts` is the function `stage_power_cuts`.

program=.ci/${0##*/}
logs=.build/ci-logs/${0##*/}
debug=$PWD/.build/tests/debug
selected=" "
export PYTHONDONTWRITEBYTECODE=1 CORDWOOD_BUILD=$debug

usage_error() {
    echo "$program: $1" >&2
    exit 64
}

# select_stages "KNOWN..." STAGE...: selects stages, and rejects names that are not known.
select_stages() {
    local known=$1 name
    shift
    for name in "$@"; do
        [[ $name =~ ^[a-z-]+$ && " $known " == *" $name "* ]] ||
            usage_error "unknown stage '$name'; the stages are: $known"
        selected+="$name "
    done
}

is_selected() { [[ $selected == *" $1 "* ]]; }

# prerequisite STAGE DEPENDENT...: selects a stage if one of its dependents is selected.
prerequisite() {
    local name
    for name in "${@:2}"; do
        if is_selected "$name"; then selected+="$1 "; fi
    done
}

begin() {
    local name
    [[ $SEED =~ ^(0|[1-9][0-9]{0,17})$ ]] ||
        usage_error "SEED must be a non-negative integer of at most 18 digits, not '$SEED'"
    export SEED
    mkdir -p "$logs" || exit
    # The logs of other stages stay: they may be running.
    for name in $selected; do rm -f "$logs/$name".{log,result}; done
    echo "SEED=$SEED, logs in $logs"
}

# Runs a stage and prints its result. The result is kept in a file because a stage may run in a
# background job. It counts as failed until it has passed.
run_stage() {
    local name=$1 began=$SECONDS log=$logs/$1.log
    echo failed >"$logs/$name.result"
    if ("stage_${name//-/_}") >"$log" 2>&1 </dev/null; then
        echo passed >"$logs/$name.result"
        printf 'ok    %-21s %5d s   %.100s\n' "$name" $((SECONDS - began)) "$(tail -n 1 "$log")"
        return 0
    fi
    printf 'FAIL  %-21s %5d s\n' "$name" $((SECONDS - began))
    tail -n "${LINES_SHOWN:-60}" "$log" | sed 's/^/      | /'
    printf '      repeat with: SEED=%s %s %s\n' "$SEED" "$program" "$name"
    return 1
}

# run_stages STAGE...: runs those that are selected. Fails at the end if one of them failed.
run_stages() {
    local name status=0
    for name in "$@"; do
        if is_selected "$name"; then run_stage "$name" || status=1; fi
    done
    return "$status"
}

# Prints the verdict and exits. A stage that ends with a count of its tests adds that count; every
# other stage counts as one test.
finish() {
    local name result passed=0 failed=0 failures=() omitted=() stage_passed stage_failed
    # shellcheck disable=SC2086 # The selection is a list of words.
    for name in $(printf '%s\n' $selected | sort -u); do
        if [ ! -e "$logs/$name.result" ]; then
            omitted+=("$name")
            continue
        fi
        result=$(<"$logs/$name.result")
        stage_passed=0 stage_failed=0
        if [[ $(tail -n 1 "$logs/$name.log") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
            stage_passed=${BASH_REMATCH[1]} stage_failed=${BASH_REMATCH[2]}
        elif [ "$result" = passed ]; then
            stage_passed=1
        fi
        if [ "$result" != passed ]; then
            failures+=("$name")
            [ "$stage_failed" -gt 0 ] || stage_failed=1
        fi
        passed=$((passed + stage_passed)) failed=$((failed + stage_failed))
    done
    [ ${#failures[@]} = 0 ] || echo "FAILED: ${failures[*]}"
    if [ ${#omitted[@]} -gt 0 ]; then
        echo "not run: ${omitted[*]}"
        [ "$failed" -gt 0 ] || failed=1
    fi
    echo "$program took $((SECONDS / 60)) min $((SECONDS % 60)) s"
    echo "$passed passed, $failed failed"
    exit $((failed > 0))
}

# swift_tests FILTER: runs built Swift tests. Fails if no test matches.
swift_tests() {
    NO_COLOR=1 "$debug/cordwoodPackageTests.xctest" --testing-library swift-testing --no-parallel \
        --filter "$1"
}

# with_server COMMAND...: runs a command on the test build, so that it starts no build of its own.
with_server() { CORDWOOD_BIN=${CORDWOOD_BIN:-$(realpath "$debug/cordwood")} "$@"; }

python_tests() { with_server .venv/bin/python -m pytest -q --tb=short -p no:cacheprovider "$@"; }

# histories COUNT: simulates logs on faulty disks, and consumer groups.
histories() { "$SIMULATE" --seed "$SEED" --count "$1"; }

# replay_failed_seeds LINES: runs seeds of .ci/failed-seeds.txt: 30 means the last 30, +1 all.
replay_failed_seeds() {
    local lines line words count=0 failures=()
    lines=$(grep -v -E '^\s*(#|$)' .ci/failed-seeds.txt | tail -n "$1") || return
    while read -r line; do
        read -ra words <<<"${line%%#*}"
        count=$((count + 1))
        replay "${words[@]}" </dev/null || failures+=("${words[*]}")
    done <<<"$lines"
    if [ ${#failures[@]} -gt 0 ]; then
        printf 'failed: %s\n' "${failures[@]}"
        return 1
    fi
    echo "$count seeds"
}

# replay SEED RUNNER ARGUMENT...: runs a line of .ci/failed-seeds.txt.
replay() {
    local -x SEED=$1
    case "${2:-}" in
        simulate) "$SIMULATE" "${@:3}" --seed "$SEED" ;;
        swift) swift_tests "$3" ;;
        *)
            echo "unknown runner '${2:-}'; expected simulate or swift"
            return 1
            ;;
    esac
}

stage_tools() { scripts/install-tools; }

stage_build() { scripts/build; }

# Equal seeds give equal digests in two processes, which have different hash seeds. In the soak, one
# of them runs the release build.
stage_determinism() {
    same_output --count 20 --verbose && same_output cluster --seed 7 &&
        same_output servers --seed 7 --verbose && same_output servers --seed 8 --servers 6 &&
        same_output servers --seed 2 --groups && same_output servers --seed 2 --shares &&
        same_output servers --seed 2 --remote && same_output servers --seed 2 --mirror &&
        same_output gossip --seed 7 --verbose && same_output gossip --seed 8 --nodes 30 &&
        echo "equal digests"
}

same_output() {
    local first second
    if ! first=$("$debug/simulate" "$@") || ! second=$("$SIMULATE" "$@"); then
        echo "failed: simulate $*"
        return 1
    fi
    diff <(echo "$first") <(echo "$second")
}
