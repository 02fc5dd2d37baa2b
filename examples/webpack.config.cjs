// Bundles service.mjs and the `nats` client into one file. See docs/reference/compatibility.md, "Bundlers".
const webpack = require('webpack');

module.exports = {
  mode: 'production',
  target: 'node',
  entry: './service.mjs',
  output: { path: `${__dirname}/dist`, filename: 'webpack.cjs' },
  plugins: [
    new webpack.IgnorePlugin({ resourceRegExp: /^@nats-io\/transport-node$/ }),
    new webpack.optimize.LimitChunkCountPlugin({ maxChunks: 1 }),
  ],
};
