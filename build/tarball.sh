#!/bin/sh
# build/tarball.sh DIRECTORY: writes the npm tarball of a release and prints its name. It is that of `npm pack` without the scripts,
# because npm warns of `prepare` at every install, although only a git URL needs it.
set -eu
out=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$(dirname "$0")/.."
npm pack --silent --pack-destination "$work" >/dev/null
tar -xzf "$work"/*.tgz -C "$work"
cd "$work/package"
npm pkg delete scripts allowScripts devDependencies
npm pack --silent --pack-destination "$out"
