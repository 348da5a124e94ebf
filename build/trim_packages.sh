#!/bin/sh
# Deletes from a production node_modules what the image never loads. Licence files stay.
set -eu
cd node_modules
# The base image has Node, the bundle is built, and nothing runs in a browser.
rm -rf node-linux-* .bin esbuild @esbuild @types @azure/msal-browser
# The sources of native addons, and their binaries for other platforms.
rm -rf classic-level/deps @nxtedition/rocksdb/deps @nxtedition/rocksdb/prebuilds.zip hashring/tests
find . -type d -path '*/prebuilds/*' ! -name "$(node -p 'process.platform + "-" + process.arch')" -prune -exec rm -rf {} +
# Torchring uses only this package's kubeconfig parser.
find @kubernetes/client-node/dist -type f ! -name config_types.js -delete
find . -type f \( -name '*.ts' -o -name '*.mts' -o -name '*.cts' -o -name '*.map' -o -name '*.md' \) \
  ! -iname 'licen[cs]e*' ! -iname 'notice*' -delete
find . -type d -empty -delete
cd ..
# Fails the build if a package no longer loads.
node --input-type=module -e '
  const { dependencies } = JSON.parse(process.getBuiltinModule("fs").readFileSync("package.json"));
  const entries = { "@kubernetes/client-node": "@kubernetes/client-node/dist/config_types.js" };
  for (const name of Object.keys(dependencies)) if (name !== "esbuild") await import(entries[name] ?? name);'
