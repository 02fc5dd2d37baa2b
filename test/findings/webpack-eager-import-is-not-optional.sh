#!/usr/bin/env bash
# webpack lets an `import()` in a `try` name a package that is not installed: it warns, and the bundle's `catch` runs. One
# would guess that the comment `webpackMode: "eager"`, which only says into which file the package goes, changes nothing of
# that. With it, the missing package is an error, and there is no bundle.
#
# Seen with webpack 5.113.0, on Node.js 20.20.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund webpack@5.113.0

for comment in '' '/* webpackMode: "eager" */ '; do
  cat >"service${comment:+-eager}.mjs" <<END
try {
  await import(${comment}'not-installed');
} catch {
  console.log('does without it');
}
END
done

cat >build.cjs <<'END'
const webpack = require('webpack');

for (const name of ['service', 'service-eager']) {
  const output = { path: __dirname, filename: `${name}.cjs` };
  webpack({ mode: 'production', target: 'node', entry: `./${name}.mjs`, output }, (_, stats) => {
    const { errors, warnings } = stats.toJson();
    console.log(`${name}: ${errors.length} errors, ${warnings.length} warnings`);
  });
}
END

seen="$(node build.cjs | sort)
$(node service.cjs)"
echo "$seen"
[ "$seen" = 'service-eager: 1 errors, 0 warnings
service: 0 errors, 1 warnings
does without it' ]
