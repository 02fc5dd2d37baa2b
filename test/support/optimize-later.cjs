// Preloaded into the processes of tests. Most live for seconds, and would spend a fifth of their processor time on
// optimizing code, above all undici's HTTP parser, which is WebAssembly. Hot JavaScript is still optimized.
//
// The flags are set at the first connection, when the modules have loaded. On the command line they would make
// V8 reject the code cache of Node's built-in modules, which slows down every start.
const { subscribe, unsubscribe } = require('node:diagnostics_channel');

/** By major version of Node.js. V8 complains on stderr about a flag that it lacks, so other versions keep their defaults. */
const THRESHOLDS = { 20: '--interrupt-budget=2000000', 24: '--invocation-count-for-turbofan=30000' };
const threshold = THRESHOLDS[Number.parseInt(process.versions.node, 10)];

const CONNECTIONS = ['net.client.socket', 'net.server.socket'];

function setFlags() {
  for (const channel of CONNECTIONS) unsubscribe(channel, setFlags);
  require('node:v8').setFlagsFromString(`--no-wasm-tier-up --no-wasm-dynamic-tiering ${threshold}`);
}

if (threshold !== undefined) for (const channel of CONNECTIONS) subscribe(channel, setFlags);
