# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Process cleanup for scripts that start background jobs. Source this file.

# end PID: kills a process and all its descendants.
end() {
    kill -STOP "$1" 2>/dev/null
    local child children
    children=$(cat /proc/"$1"/task/*/children 2>/dev/null)
    for child in $children; do end "$child"; done
    kill -KILL "$1" 2>/dev/null
}
