# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The last pass of each stage of .ci/soak: a line with its name, time, commit and duration in seconds.
# The file is committed, so that passes from several machines and days add up.

passes=.ci/soak-passes.txt

# The last commit that changed more than the passes and documents; with a plus if such a change is not
# committed. The figures of a release can only be written after its commit.
present_commit() {
    local commit others=(-- . ":!$passes" ':!docs' ':!*.md')
    commit=$(git log -1 --format=%h --abbrev=10 "${others[@]}" 2>/dev/null) || commit=unknown
    [ -z "$(git status --porcelain "${others[@]}" 2>/dev/null)" ] || commit+=+
    echo "$commit"
}

# is_present_build PROGRAM: whether a server was built from the sources as they are now.
is_present_build() {
    local commit
    commit=$("$1" version | grep -Po '\(commit \K[0-9a-f]+(?=,)') &&
        git diff --quiet "$commit" -- Package.swift Sources 2>/dev/null
}

# replace_pass STAGE [LINE]: the lock allows several soaks at a time.
replace_pass() {
    local lines
    # shellcheck disable=SC2094 # The descriptor only holds the lock.
    {
        flock 3
        lines=$(grep -v "^$1 " "$passes")
        printf '%s\n' "$lines" "${2:-}" | sed '/^$/d' | LC_ALL=C sort >"$passes"
    } 3>>"$passes"
}

# record_pass STAGE COMMIT SECONDS
record_pass() { replace_pass "$1" "$1 $EPOCHSECONDS $2 $3"; }

forget_pass() { replace_pass "$1"; }

# A stage that has not passed is the oldest, and is expected to take 15 minutes.
last_pass() { grep -s -Po "^$1 \K.*" "$passes" || echo "0 none 900"; }

# oldest_passes SECONDS STAGE...: prints the stages that passed longest ago, as long as their durations
# fit into a time; at least one.
oldest_passes() {
    local name
    for name in "${@:2}"; do echo "$(last_pass "$name") $name"; done | sort -s -n -k 1,1 |
        awk -v limit="$1" '(sum += $3) <= limit || NR == 1 { print $4 }'
}

# print_passes STAGE...: fails unless all have passed on the present commit, without other changes.
print_passes() {
    local name time commit seconds present count=0
    present=$(present_commit)
    for name in "$@"; do
        read -r time commit seconds < <(last_pass "$name")
        if [ "$commit" = none ]; then
            printf '%-21s has not passed\n' "$name"
            continue
        fi
        printf '%-21s %-12s %(%F %R)T %6d s\n' "$name" "$commit" "$time" "$seconds"
        if [[ $commit == "$present" && $commit != *+ ]]; then count=$((count + 1)); fi
    done
    echo "$count of $# stages have passed on $present"
    [ "$count" = $# ]
}
