// A service with a group of schedules gets a new instance while jobs are running, which pin their shards (rule P12).
import { GROUP_SHARDS, shardElection } from '../../../../src/schedule/group-list.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { MemoryStores, range } from '../../../schedule/stage.ts';
import type { Instance, Service } from './service.ts';

/** Returns a problem, unless each job is called once, and the shards are even soon after the last has ended. */
export async function scaleOutWhileBusy(service: Service, handoverMs: number): Promise<string | undefined> {
  const { clock, instances, settleMs, plan } = service;
  const random = new PlanRandom(derivedRng(plan.seed, 'busy'));
  const [store, ids] = [new MemoryStores(), range(1, random.pick([10, 40, 150])).map((number) => `t${number}`)];
  const schedules = ids.map((id) => ({ id, pattern: '@yearly' }));
  const calls: string[] = [];
  let finished = 0;
  const job = async ({ id, sleep }) => {
    calls.push(id);
    // Many outlast the settling delay and `drainTimeoutMs`.
    await sleep(random.upTo(settleMs + 12_000));
    finished += 1;
  };
  const schedule = ({ pool }: Instance) =>
    void pool.schedule({ name: 'digest', schedules }, job, { store, concurrency: ids.length });
  const shards = range(0, GROUP_SHARDS - 1).map((shard) => shardElection('digest', shard));
  const spread = () => instances.map(({ pool }) => shards.filter((shard) => pool.isLeader(shard)).length);
  const isEven = (loads = spread()) =>
    loads.reduce((sum, load) => sum + load) === GROUP_SHARDS && Math.max(...loads) <= Math.min(...loads) + 1;

  for (const instance of instances) schedule(instance);
  await clock.advance(settleMs);
  await service.settled(Promise.all(ids.map((id) => instances[0].pool.trigger(`digest.${id}`))));
  schedule(await service.start());
  for (const endMs = clock.nowMs() + 60_000; finished < ids.length && clock.nowMs() < endMs;) await clock.advance(20);
  if (calls.length !== ids.length || finished !== ids.length) {
    return `${ids.length} runs were called ${calls.length} times, and ${finished} have finished`;
  }
  for (const endMs = clock.nowMs() + handoverMs; !isEven() && clock.nowMs() < endMs;) await clock.advance(20);
  return isEven() ? undefined : `${spread()} after all runs have ended`;
}
