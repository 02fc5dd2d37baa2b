// Bundles service.mjs and its clients into one file. See docs/reference/compatibility.md, "Bundlers".
const webpack = require('webpack');

// These are loaded only if they are installed, and webpack would warn about each that is not.
const OPTIONAL = ['nats', '@nats-io/transport-node', 'pg', 'pg-native'];

function isInstalled(name) {
  try {
    return Boolean(require.resolve(name));
  } catch {
    return false;
  }
}

module.exports = {
  mode: 'production',
  target: 'node',
  entry: './service.mjs',
  output: { path: `${__dirname}/dist`, filename: 'webpack.cjs' },
  plugins: [
    new webpack.IgnorePlugin({ checkResource: (name) => OPTIONAL.includes(name) && !isInstalled(name) }),
    new webpack.optimize.LimitChunkCountPlugin({ maxChunks: 1 }),
  ],
};
