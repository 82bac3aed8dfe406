#!/usr/bin/env bash
# Fails if a program or a runtime below a folder lacks the notices of what it contains, as its deps.json lists that.
#   infra/notices/check.sh DIRECTORY
set -euo pipefail
[ $# -eq 1 ] || { echo "usage: infra/notices/check.sh DIRECTORY" >&2; exit 2; }

fail() {
    echo "$* See docs/internals/releasing.md#notices." >&2
    exit 1
}

# Prints "ID VERSION" of each package and runtime that has files in the program. It relies on how the SDK indents the file.
packages_of() {
    awk -F '"' '/^      "[^"]*\/[^"]*": [{]/ { name = $2 }
        /^        "(runtime|native|runtimeTargets)": [{]/ { has_files[name] = 1 }
        /^    "[^"]*": [{]/ { library = $2 }
        /^      "type": "(package|runtimepack)"/ && library in has_files { print library }' "$1" | sed 's/^runtimepack[.]//; s|/| |'
}

mapfile -t lists < <(find "$1" -name '*.deps.json')
[ ${#lists[@]} -gt 0 ] || fail "$1 has no program."
for list in "${lists[@]}"; do
    folder=$(dirname "$list")
    notices=$(find "$folder" -maxdepth 1 -iname THIRD-PARTY-NOTICES.txt -size +0)
    [[ -n $notices && -n $(find "$folder" -maxdepth 1 -type f -iname 'LICENSE*') ]] ||
        fail "$folder lacks LICENSE or THIRD-PARTY-NOTICES.txt."
    # A shared runtime has Microsoft's own files.
    [[ $list != */Microsoft.*.App.deps.json ]] || continue
    packages=$(packages_of "$list")
    [ -n "$packages" ] || fail "No package was found in $list. Adapt packages_of in $0 to its format."
    missing=$(grep -vxFf "$notices" <<<"$packages" || true)
    [ -z "$missing" ] || fail "$notices does not list ${missing//$'\n'/, }."
done
