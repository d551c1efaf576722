# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Links the commit into the program, for `cordwood version`. Source this file in the root of the
# repository. The commit is in an object file that only the linker reads, and the options of
# `swift build` never change. So a new commit compiles no module (decision 0078).

# Prints the commit of the sources, with "-dirty" if they differ from it. Prints nothing for sources
# without git's files, even if they lie inside another repository.
source_commit() {
    local commit
    [ -e .git ] && commit=$(git rev-parse --verify --quiet --short=10 HEAD) || return 0
    [ -z "$(git status --porcelain -- Package.swift Sources)" ] || commit+=-dirty
    echo "$commit"
}

# prepare_commit SCRATCH_PATH CONFIGURATION: writes the object file for this build of SwiftPM, and sets
# `commit_options` to the options of `swift build` that link it.
prepare_commit() {
    local object=$PWD/$1/commit-$2.o program=$1/$2/cordwood commit definition=
    commit=$(source_commit)
    [ -z "$commit" ] || definition="const char cordwood_commit[] = \"$commit\";"
    mkdir -p "$1"
    clang -x c -c -fPIC -o "$object.new" - <<<"$definition"
    if [ -e "$program" ] && ! cmp -s "$object.new" "$object"; then
        # SwiftPM does not watch the object file, but it links a program again whose time has changed.
        touch --reference "$program" --date '1 second ago' "$program"
    fi
    mv "$object.new" "$object"
    # shellcheck disable=SC2034 # The caller uses it.
    commit_options=(-Xlinker "$object" -Xlinker --export-dynamic-symbol=cordwood_commit)
}
