# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Builds test targets of scripts/cores.txt without the rest of the package. SwiftPM links all test
# targets into one program, so this needs a manifest with fewer targets. Source this file in the root
# of the repository.

core_targets() { grep -v '^#' scripts/cores.txt; }

# Prints the targets that a filter for tests names, such as `DiskTests|CommitLogTests.WAL`.
# Prints all targets unless each of its alternatives begins with the name of one.
targets_of_filter() {
    local alternatives alternative named=()
    IFS='|' read -ra alternatives <<<"$1"
    for alternative in "${alternatives[@]}"; do
        [[ $alternative =~ ^\^?([A-Za-z]+)($|\\?\.) ]] || break
        core_targets | grep -x "${BASH_REMATCH[1]}" >/dev/null || break
        named+=("${BASH_REMATCH[1]}")
    done
    if [ ${#named[@]} -gt 0 ] && [ ${#named[@]} = ${#alternatives[@]} ]; then
        printf '%s\n' "${named[@]}"
    else
        core_targets
    fi
}

# core_manifest TARGET...: prints Package.swift, reduced to these test targets. It keeps the modules and
# packages below all cores, so that another choice of targets fetches and rebuilds nothing.
core_manifest() {
    cat Package.swift - <<END
let chosen = "$*".split(separator: " ").map(String.init)
var waiting = "$(core_targets | paste -sd ' ')".split(separator: " ").map(String.init)
END
    cat <<'END'
var (kept, packages) = (Set<String>(), Set<String>())
while let next = waiting.popLast() {
    guard let target = package.targets.first(where: { $0.name == next }), kept.insert(next).inserted
    else { continue }
    for case .byNameItem(let module, _) in target.dependencies { waiting.append(module) }
    for case .productItem(_, let owner?, _, _) in target.dependencies { packages.insert(owner) }
}
package.targets.removeAll { !kept.contains($0.name) || $0.isTest && !chosen.contains($0.name) }
package.dependencies.removeAll {
    guard case .sourceControl(_, let url, _) = $0.kind else { return false }
    return !packages.contains(name(url))
}
package.products = []
END
}

# build_cores FOLDER TARGET...: builds test targets from the Sources and Tests of a folder into
# FOLDER/.build/debug/cordwoodPackageTests.xctest. JOBS limits the number of compilers.
build_cores() {
    local manifest
    manifest=$(core_manifest "${@:2}") || return
    # SwiftPM plans the build again whenever the manifest is written.
    cmp -s - "$1/Package.swift" <<<"$manifest" || echo "$manifest" >"$1/Package.swift"
    # Use the same versions of the dependencies as the whole package.
    [ ! -e Package.resolved ] || cp --update Package.resolved "$1/"
    swift build --package-path "$1" --product cordwoodPackageTests ${JOBS:+--jobs "$JOBS"} \
        --explicit-target-dependency-import-check error
}
