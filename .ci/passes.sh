# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The last pass of each stage of .ci/soak: a file with its time, commit and duration in seconds.

passes=.build/soak-passes

# The commit of the working tree; with a plus if it has other changes.
present_commit() {
    local commit
    commit=$(git rev-parse --short=10 HEAD 2>/dev/null) || commit=unknown
    [ -z "$(git status --porcelain 2>/dev/null)" ] || commit+=+
    echo "$commit"
}

# record_pass STAGE COMMIT SECONDS
record_pass() { mkdir -p "$passes" && echo "${EPOCHREALTIME/[.,]/} $2 $3" >"$passes/$1"; }

forget_pass() { rm -f "$passes/$1"; }

# A stage that has not passed is the oldest, and is expected to take 15 minutes.
last_pass() { cat "$passes/$1" 2>/dev/null || echo "0 none 900"; }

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
            printf '%-18s has not passed\n' "$name"
            continue
        fi
        printf '%-18s %-12s %(%F %R)T %6d s\n' "$name" "$commit" $((time / 1000000)) "$seconds"
        if [[ $commit == "$present" && $commit != *+ ]]; then count=$((count + 1)); fi
    done
    echo "$count of $# stages have passed on $present"
    [ "$count" = $# ]
}
