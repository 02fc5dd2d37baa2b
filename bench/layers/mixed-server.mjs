// A `Replica` behind the floor's HTTP front: node mixed-server.mjs <JSON>. The layers that `real` lists are the library's,
// and the others are stand-ins. It imports only entry points of the package, so `library` may be a bundled dist/.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { acknowledge, HOST, serveWrites } from '../kv/floor-parts.mjs';
import { batchCodec, FLOOR_CODEC, FloorDriver, FloorMachine, floorStorage } from './stand-ins.mjs';

/** Every write of a map carries its size limit (docs/internals/formats.md). */
const MAP_BYTES = 768 * 1_048_576;

const config = JSON.parse(process.argv[2]);
const { library, real, ids, place, directory, port, peerPorts } = config;
const { RELAXED_TIMINGS } = await import(pathToFileURL(join(library, 'index.js')).href);
const { Replica, ReplicatedMap } = await import(pathToFileURL(join(library, 'host/index.js')).href);
const { HttpRpcDriver } = await import(pathToFileURL(join(library, 'transport/http/index.js')).href);

const peers = Object.fromEntries(ids.map((id, at) => [id, `http://${HOST}:${peerPorts[at]}`]));
const options = {
  cluster: { name: 'bench', voters: ids },
  id: ids[place],
  timings: RELAXED_TIMINGS,
  rpc: real.includes('channel') ? new HttpRpcDriver({ peers }) : new FloorDriver(config),
  ...(real.includes('log') ? { directory } : { storage: floorStorage(config) }),
  // Peers that have not started yet are reported here. A problem that matters fails a write, and with it the run.
  handler: { asyncError: () => undefined },
};
const map = await partsOfMap();
const replica = await Replica.start({
  ...options,
  ...(real.includes('map') ? { machine: map.machine } : { machine: new FloorMachine(), compareChecksums: false }),
  codec: chooseCodec(),
});
serveWrites(port, real.includes('proposals') ? proposeEach : batchingProposer());

/** The map's codec and state machine are not exported, so this intercepts the call that would start its replica. */
async function partsOfMap() {
  const { startMap } = Replica;
  try {
    return await new Promise((resolve, reject) => {
      Replica.startMap = ({ codec, machine }) => {
        resolve({ codec, machine });
        throw new Error('intercepted');
      };
      ReplicatedMap.start(options).then(() => reject(new Error('the map did not call Replica.startMap')), reject);
    });
  } finally {
    Replica.startMap = startMap;
  }
}

function chooseCodec() {
  if (real.includes('proposals')) return map.codec;
  return real.includes('codec') ? batchCodec(map.codec) : FLOOR_CODEC;
}

function proposeEach(key, value, response) {
  replica.propose({ limit: MAP_BYTES, key, value }).then(
    ({ outcome, version }) => (outcome === 'changed' ? acknowledge(response, key, version) : fail(response, outcome)),
    (error) => fail(response, error),
  );
}

/** Batches as the floor does: the writes of one turn of the event loop become a single command. */
function batchingProposer() {
  let open;
  const flush = () => {
    const { commands, responses } = open;
    open = undefined;
    replica.propose(commands).then(
      ({ version }) => {
        for (let at = 0; at < commands.length; at++) acknowledge(responses[at], commands[at].key, version);
      },
      (error) => {
        for (const response of responses) fail(response, error);
      },
    );
  };
  return (key, value, response) => {
    if (open === undefined) {
      open = { commands: [], responses: [] };
      setImmediate(flush);
    }
    open.commands.push({ limit: MAP_BYTES, key, value });
    open.responses.push(response);
  };
}

function fail(response, reason) {
  response.writeHead(503).end(String(reason));
}
