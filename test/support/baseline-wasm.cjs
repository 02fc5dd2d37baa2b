// Preloaded into the processes of tests. Most live for seconds, and would spend a fifth of their processor time on
// optimizing undici's HTTP parser, which is WebAssembly. JavaScript keeps V8's defaults, which tests under load need.
//
// The flags are set at the first connection, when the modules have loaded. On the command line they would make V8 reject
// the code cache of Node's built-in modules, which slows down every start.
const { subscribe, unsubscribe } = require('node:diagnostics_channel');

const CONNECTIONS = ['net.client.socket', 'net.server.socket'];
/** V8 complains on stderr about a flag that it lacks, so this is limited to the version of Node.js that CI tests. */
const hasFlags = process.versions.node.startsWith('26.');

function setFlags() {
  for (const channel of CONNECTIONS) unsubscribe(channel, setFlags);
  require('node:v8').setFlagsFromString('--no-wasm-tier-up --no-wasm-dynamic-tiering');
}

if (hasFlags) for (const channel of CONNECTIONS) subscribe(channel, setFlags);
