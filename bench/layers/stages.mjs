// The clusters of the benchmark `layers`. Each stage has one more of the library's layers than the one before.
import { join } from 'node:path';
import { FloorServers, KvOverHttp } from '../kv/systems.mjs';

/** In the order in which they are swapped in. With the last one, the stage is `graft kv` itself. */
export const LAYERS = {
  core: 'core with its shell',
  codec: 'command codec',
  proposals: 'proposals',
  channel: 'peer channel',
  log: 'log',
  map: 'map, history, checksums',
  front: 'HTTP front',
};

const PROBE = new URL('usage-probe.mjs', import.meta.url);
const MIXED_SERVER = new URL('mixed-server.mjs', import.meta.url);

export function floorStage(tiny) {
  return new FloorServers({ tiny, preload: PROBE });
}

/** Returns a stage for each layer of the build in the folder `library`. */
export function stagesOf(library, tiny) {
  // At default timings, the heartbeats of the waiting stages would take processor time from the one that is measured.
  const flags = ['--timings', 'relaxed'];
  return Object.keys(LAYERS).map((layer, at, all) => {
    if (layer === 'front') return new KvOverHttp(join(library, 'cli/main.js'), { preload: PROBE, flags });
    const config = { library, real: all.slice(0, at + 1) };
    return new FloorServers({ tiny, preload: PROBE, script: MIXED_SERVER, config });
  });
}

/** Resolves with `{ userUs, kernelUs, bytes }` for each server of a stage, since the previous call. */
export function takeUsage(stage) {
  return Promise.all([...stage.members.values()].map(({ child }) => child.ask('usage')));
}
