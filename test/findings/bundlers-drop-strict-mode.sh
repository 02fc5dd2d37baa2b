#!/usr/bin/env bash
# ES modules are strict. One would guess that a bundler which turns them into CommonJS keeps them so, by a "use strict", as
# rollup does. esbuild and rolldown write none: what threw a TypeError before bundling, such as a write to a frozen object,
# is ignored after it.
#
# Seen with esbuild 0.28.2, rolldown 1.5.0 and rollup 4.71.1, on Node.js 20.20.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund esbuild@0.28.2 rolldown@1.5.0 rollup@4.71.1

cat >settings.mjs <<'END'
const settings = Object.freeze({ retries: 3 });
try {
  settings.retries = 5;
  console.log('ignored');
} catch (error) {
  console.log(error.name);
}
END

npx esbuild settings.mjs --bundle --platform=node --format=cjs --outfile=esbuild.cjs --log-level=error
npx rolldown settings.mjs --platform=node --format=cjs --file rolldown.cjs >/dev/null
npx rollup settings.mjs --format=cjs --file=rollup.cjs --silent

seen="unbundled: $(node settings.mjs), esbuild: $(node esbuild.cjs), rolldown: $(node rolldown.cjs), rollup: $(node rollup.cjs)"
echo "$seen"
[ "$seen" = 'unbundled: TypeError, esbuild: ignored, rolldown: ignored, rollup: TypeError' ]
