// Real clients and clusters, with a generated gateway between them (docs/internals/verification.md#generated-gateways).
// GRAFT_GATEWAY_SEEDS=1-3000 runs other seeds, and GRAFT_GATEWAY_SEEDS=17 replays one.
import { inspect } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { EndpointChecks } from '../../../../src/kv/client/kv-checks.js';
import { currentProgram, programOf, startCluster, untilWriteIds } from '../cluster.js';
import { RELEASE_0_6, restart } from '../upgrade.js';
import { Upstreams } from './generated-gateway.js';
import { type Check, refusesTxn, type World } from './promises.js';
import { drawWorld, runSeed, type Setting } from './scenario.js';
import { CURRENT, clientOfRelease } from './simulated-client.js';

const [FIRST, LAST = FIRST] = (process.env['GRAFT_GATEWAY_SEEDS'] ?? '1-40').split('-').map(Number);
const [RELEASE_1_0, RELEASE_1_1] = ['4860aa58', '09f9201a'];
/** A search for a known fault gives up after running this many seeds. */
const MAX_SEARCHED = 100;

vi.setConfig({ testTimeout: 600_000 + 2_000 * (LAST - FIRST) });

/** Starts a new cluster, which has write ids, and one that was upgraded from 0.6, which has none. */
async function setUp(): Promise<Setting> {
  const [current, ids] = [await currentProgram(), ['a', 'b', 'c']];
  const [created, upgraded] = await Promise.all(
    [current, programOf(RELEASE_0_6)].map((each) => startCluster(each, ids)),
  );
  for (const node of upgraded) await restart(node, current);
  await untilWriteIds(created);
  const clusters = { withIds: new Upstreams(created), withoutIds: new Upstreams(upgraded) };
  onTestFinished(() => {
    for (const upstreams of Object.values(clusters)) upstreams.close();
    vi.restoreAllMocks();
  });
  return { client: CURRENT, reference: await clientOfRelease(RELEASE_1_0), clusters };
}

test('behind generated gateways, the client keeps its promises', async () => {
  const setting = await setUp();
  const results = new Set<string>();
  for (let seed = FIRST; seed <= LAST; seed++) {
    const { world, violations, outcomes, log } = await runSeed(seed, setting);
    const report = [`GRAFT_GATEWAY_SEEDS=${seed}`, inspect(world, { depth: 4 }), ...log].join('\n');
    expect.soft(violations, report).toEqual([]);
    for (const { error = 'success' } of outcomes) results.add(error);
  }
  if (LAST - FIRST > 30)
    expect([...results]).toEqual(expect.arrayContaining(['success', 'OUTCOME_UNKNOWN', 'DRIVER_FAILED', 'aborted']));
});

interface Fault {
  readonly name: string;
  /** The release whose client has it, or a change to the current one. */
  readonly cause: string | (() => unknown);
  readonly check: Check;
  /** The search skips other worlds, to save time and to tell the faults apart. */
  readonly needs: (world: World) => boolean;
}

const hasBursts = ({ gateway }: World) => gateway.bursts.length > 0;
const FAULTS: readonly Fault[] = [
  {
    name: '1.0 applies a write twice',
    cause: RELEASE_1_0,
    check: 'applied twice',
    needs: (world) => world.hasIds && world.gateway.repeats.includes('POST') && hasBursts(world),
  },
  {
    name: '1.1 sends PUT after passing errors',
    cause: RELEASE_1_1,
    check: 'lasting harm',
    needs: (world) => world.hasIds && !refusesTxn(world) && hasBursts(world),
  },
  {
    name: '1.1 stops writing behind a proxy that refuses POST',
    cause: RELEASE_1_1,
    check: 'lasting harm',
    needs: ({ gateway: { refuses, refusalStatus, droppedHeaders, bursts } }) =>
      refuses === 'POST' && refusalStatus !== 503 && !droppedHeaders.includes('graft-batch') && bursts.length === 0,
  },
  {
    name: 'mutant: without the check of a path, a write changes another key',
    cause: () => vi.spyOn(EndpointChecks.prototype, 'passesKeyOf').mockResolvedValue(true),
    check: 'other key',
    needs: (world) => world.gateway.normalizes !== undefined && refusesTxn(world),
  },
  {
    name: 'mutant: if a write without an id becomes a PUT after errors of /txn, it is applied twice',
    cause() {
      const { passesTxn } = EndpointChecks.prototype;
      vi.spyOn(EndpointChecks.prototype, 'passesTxn').mockImplementation(function (...args) {
        return passesTxn.apply(this, args).catch(() => false);
      });
    },
    check: 'applied twice',
    needs: (world) => {
      const { repeats, name } = world.gateway;
      return !world.hasIds && !name && repeats.includes('PUT') && !repeats.includes('POST') && hasBursts(world);
    },
  },
];

test('the checks find known faults, and a seed replays them', async () => {
  const setting = await setUp();
  for (const { name, cause, check, needs } of FAULTS) {
    const client = typeof cause === 'string' ? await clientOfRelease(cause) : CURRENT;
    if (typeof cause !== 'string') cause();
    const run = async (seed: number) => (await runSeed(seed, { ...setting, client })).violations;
    let [found, searched] = [undefined, 0];
    for (let seed = 1; found === undefined && searched < MAX_SEARCHED; seed++) {
      if (!needs(drawWorld(seed))) continue;
      searched += 1;
      const violation = (await run(seed)).find((each) => each.check === check);
      found = violation && { seed, violation };
    }
    expect(found, name).toBeDefined();
    expect(await run(found.seed), name).toContainEqual(found.violation);
    vi.restoreAllMocks();
  }
});
