// Real clients and clusters, with a generated gateway between them (test/verification/README.md).
// GRAFT_GATEWAY_SEEDS=1-3000 runs other seeds, and GRAFT_GATEWAY_SEEDS=17 replays one.
import { inspect } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WriteCopies } from '../../../../src/kv/client/kv-copies.ts';
import { KvEndpoint } from '../../../../src/kv/client/kv-endpoint.ts';
import { WriteTurn } from '../../../../src/kv/client/kv-write-order.ts';
import { GRAFT_MAIN } from '../../../support/built.ts';
import { startCluster, untilWriteIds } from '../cluster.ts';
import { expectIdsOff } from '../upgrade.ts';
import { programWithoutIds } from '../without-ids.ts';
import { Upstreams } from './generated-gateway.ts';
import { type Check, mayCrash, refusesTxn, type World } from './promises.ts';
import { drawWorld, runSeed, type Setting } from './scenario.ts';
import { releasedClient } from './simulated-client.ts';

const [FIRST, LAST = FIRST] = (process.env['GRAFT_GATEWAY_SEEDS'] ?? '1-40').split('-').map(Number);
/** A search for a known fault gives up after running this many seeds. */
const MAX_SEARCHED = 100;

vi.setConfig({ testTimeout: 600_000 + 2_000 * (LAST - FIRST) });

/** Starts a cluster with write ids, and one without. */
async function setUp(): Promise<Setting> {
  const programs = [GRAFT_MAIN, await programWithoutIds()];
  const [withIds, withoutIds] = await Promise.all(programs.map((program) => startCluster(program, ['a', 'b', 'c'])));
  await untilWriteIds(withIds);
  await expectIdsOff(withoutIds);
  const clusters = { withIds: new Upstreams(withIds), withoutIds: new Upstreams(withoutIds) };
  onTestFinished(() => {
    for (const upstreams of Object.values(clusters)) upstreams.close();
    vi.restoreAllMocks();
  });
  return { reference: await releasedClient(), clusters };
}

test.each([true, false])('behind generated gateways, a client with direct: %s keeps its promises', async (direct) => {
  const setting = await setUp();
  const results = new Set<string>();
  for (let seed = FIRST; seed <= LAST; seed++) {
    const { world, violations, outcomes, log } = await runSeed(seed, setting, { direct });
    const report = [`GRAFT_GATEWAY_SEEDS=${seed}`, inspect(world, { depth: 4 }), ...log].join('\n');
    expect.soft(violations, report).toEqual([]);
    for (const { error = 'success' } of outcomes) results.add(error);
  }
  if (LAST - FIRST > 30)
    expect([...results]).toEqual(expect.arrayContaining(['success', 'OUTCOME_UNKNOWN', 'DRIVER_FAILED', 'aborted']));
});

test('a large write whose response is lost does not keep a small one from being repeated', async () => {
  expect((await runSeed(389, await setUp())).violations).toEqual([]);
});

interface Fault {
  readonly name: string;
  /** Changes the current client. */
  readonly cause: () => unknown;
  readonly check: Check;
  /** The search skips other worlds, to save time and to tell the faults apart. */
  readonly needs: (world: World) => boolean;
}

const hasBursts = ({ gateway }: World) => gateway.bursts.length > 0;
const FAULTS: readonly Fault[] = [
  {
    name: 'mutant: if a later copy gets a new id, a write is applied twice',
    cause: () => vi.spyOn(WriteCopies.prototype, 'repetition').mockReturnValue(undefined),
    check: 'applied twice',
    needs: (world) => world.hasIds && world.gateway.repeats.includes('POST') && hasBursts(world),
  },
  {
    name: 'mutant: if BUSY proves that nothing was written, a write that a gateway has repeated is denied',
    cause() {
      const { endsDoubt } = WriteCopies.prototype;
      vi.spyOn(WriteCopies.prototype, 'endsDoubt').mockImplementation(function (failure) {
        return failure.code === 'BUSY' || endsDoubt.call(this, failure);
      });
    },
    check: 'denied write',
    needs: (world) =>
      world.hasIds &&
      !refusesTxn(world) &&
      mayCrash(world) &&
      world.gateway.bursts.some(
        ({ faults, forwarded }) => faults.includes('BUSY') && faults.length > 1 && forwarded > 0,
      ),
  },
  {
    name: 'mutant: without the probe of /txn, writes are in doubt behind a proxy that refuses POST',
    cause: () => vi.spyOn(KvEndpoint.prototype, 'probeTxn').mockResolvedValue(),
    check: 'failed call',
    needs: (world) => refusesTxn(world) && !hasBursts(world),
  },
  {
    name: 'mutant: without the probe of its path, a renewal changes another key',
    cause: () => vi.spyOn(KvEndpoint.prototype, 'probePath').mockResolvedValue(),
    check: 'other key',
    needs: ({ gateway }) => gateway.normalizes !== undefined,
  },
  {
    name: 'mutant: if a write does not wait for the earlier ones of its key, it overtakes them',
    cause: () => vi.spyOn(WriteTurn.prototype, 'isFirst', 'get').mockReturnValue(true),
    check: 'out of order',
    needs: (world) => world.hasIds && !refusesTxn(world) && hasBursts(world),
  },
];

test('the checks find known faults, and a seed replays them', async () => {
  const setting = await setUp();
  for (const { name, cause, check, needs } of FAULTS) {
    cause();
    const run = async (seed: number) => (await runSeed(seed, setting)).violations;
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
