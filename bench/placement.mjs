import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { sum } from './groups/cluster.mjs';
import { Load } from './membership/load.mjs';
import { gapOf, PlacedCluster } from './placement/cluster.mjs';
import { table } from './report.mjs';
import { median, percentile } from './statistics.mjs';

const FULL = {
  ...{ groups: 900, sizes: [3, 6, 9], keys: 4, valueBytes: 16_384, restMs: 12_000, turns: 300 },
  options: { timings: 'relaxed', repairAfterMs: 10_000 },
};
const TINY = {
  ...{ groups: 12, sizes: [3, 4, 6], keys: 1, valueBytes: 16, restMs: 100, turns: 1 },
  options: { repairAfterMs: 3_000, timeoutMs: 30_000 },
};

/** Also a test of the whole life of a cluster: it fails if a write is lost, or a history is not linearizable. */
export const placement = {
  name: 'placement',
  about: '900 groups of three copies under load: from 3 hosts to 6 and 9, a lost disk, a lost host, a restore onto 4',
  async run({ library, tiny, groups, progress }) {
    const plan = { ...(tiny ? TINY : FULL), ...(groups && { groups }) };
    const { checkHistory } = await import(pathToFileURL(join(library.folder, 'testing/index.js')).href);
    const server = await NatsServer.start();
    const config = { library: library.folder, natsUrl: server.url, groups: plan.groups, options: plan.options };
    const [cluster, successor] = ['first', 'second'].map((name) => new PlacedCluster({ ...config, name }));
    const run = new PlacementRun(plan, cluster);
    try {
      for (const step of ['grow', 'call', 'repair', 'restore']) {
        progress(step);
        await run[step](successor);
      }
      await run.load.stop();
      assert.deepEqual(run.load.violations(checkHistory), []);
      return {
        rows: run.rows,
        notes: [...run.notes, `${run.load.commitTimes.length} writes, all histories linearizable`],
      };
    } catch (cause) {
      throw new Error(`the run broke off after these figures:\n${table(run.rows)}`, { cause });
    } finally {
      await Promise.all([run.load.stop(), cluster.close(), successor.close()]);
      await server.kill();
    }
  },
};

class PlacementRun {
  rows = [];
  notes = [];
  #plan;
  #cluster;

  constructor(plan, cluster) {
    this.#plan = plan;
    this.#cluster = cluster;
    this.load = new Load(cluster.store, { writers: 4, pauseMs: 50, registers: plan.groups });
  }

  async grow() {
    const [cluster, { load }, { sizes, restMs }] = [this.#cluster, this, this.#plan];
    const [few, some, many] = sizes;
    await cluster.found(few);
    const small = await cluster.measureCapacity(this.#plan);
    await load.route(cluster.portsWithout());
    await cluster.growTo(some);
    const before = await cluster.untilBalanced();
    await load.route(cluster.portsWithout());
    const atRest = await this.#underLoad(() => Promise.all([sleep(restMs), load.commits(5)]));
    const rested = await cluster.askAll('status');
    const moving = await this.#underLoad(() => cluster.growTo(many).then(() => cluster.untilBalanced()));
    const after = await cluster.askAll('status');
    await load.route([]);
    const large = await cluster.measureCapacity(this.#plan);

    const beside = (key) => ({ name: `among ${few}`, value: small[key] });
    this.#add(`copies of the fullest host among ${many}`, large.copies, '', beside('copies'), 0.4);
    this.#add(
      'MB that it writes to its disk when all keys are written',
      large.writtenMb,
      'MB',
      beside('writtenMb'),
      0.4,
    );
    this.#add('its whole heap', large.heapMb, 'MB', beside('heapMb'));
    for (const [field, what] of Object.entries({ local: 'copies', leading: 'leaderships' })) {
      const counts = after.map((status) => status[field]);
      this.#add(
        `gap between the most and the fewest ${what}`,
        gapOf(counts),
        '',
        { name: 'mean', value: sum(counts) / many },
        0.1,
      );
    }
    const [step, added] = [`from ${some} hosts to ${many}`, after.slice(some)];
    const startsOf = (all) => sum(all.map(({ starts }) => starts));
    const fewest = { name: 'fewest', value: sum(added.map(({ local }) => local)) };
    this.#add(`${step}: moves`, startsOf(after) - startsOf(before), '', fewest, 1.1);
    this.#add(`${step}: until balanced`, moving.ms, 'ms');
    this.#add(`${step}: p99 of writes`, moving.p99, 'ms', { name: 'at rest', value: atRest.p99 }, 3);
    const windowsMs = added.flatMap((status) => status.windowsMs);
    this.#add(`${step}: a group has four voters, median`, median(windowsMs), 'ms');
    this.#add(`${step}: a group has four voters, longest`, Math.max(...windowsMs), 'ms');
    const failures = [...load.failures, ...load.failedReads];
    const writes = rested[0].catalogueIndex - before[0].catalogueIndex;
    this.rows.push(
      { figure: `failed calls from ${few} hosts to ${many}`, value: failures.length, unit: '', aim: { atMost: 0 } },
      { figure: 'entries of the catalogue at rest', value: writes, unit: '', aim: { atMost: 0 } },
    );
    this.notes.push(...failures.slice(0, 3));
  }

  async call() {
    const [port] = this.#cluster.portsWithout();
    const { callMs, followerMs } = await this.#cluster.ask(port, 'latencies', this.#plan);
    const follower = { name: 'a write through a follower', value: median(followerMs) };
    this.#add('call() from a host without a copy, median', median(callMs), 'ms', follower, 2);
  }

  /** The same host first loses its disk, and then stays away. Both times count from the kill. */
  async repair() {
    const cluster = this.#cluster;
    const victim = [...cluster.members.values()].at(-1);
    await this.load.route(cluster.portsWithout(victim.id));
    const refill = await this.#underLoad(async () => {
      await cluster.kill(victim.id);
      await cluster.start({ ...victim, directory: `${victim.directory}-new` });
      await cluster.untilReplicated();
    });
    await cluster.untilBalanced();
    const repair = await this.#underLoad(async () => {
      await cluster.kill(victim.id);
      cluster.members.delete(victim.id);
      await cluster.untilReplicated();
    });
    const beside = { name: 'refilling its lost disk', value: refill.ms };
    this.#add(
      'repair of a lost host, beyond repairAfterMs',
      repair.ms - this.#plan.options.repairAfterMs,
      'ms',
      beside,
      1.5,
    );
  }

  /** The clients pause, since a restore drops the writes after the backup. Their histories then continue on the new cluster. */
  async restore(successor) {
    const [cluster, { load }] = [this.#cluster, this];
    const order = async (on, name, beside, maxRatio) => {
      const begunMs = performance.now();
      const { missing, failed = [] } = await on.ask(on.portsWithout()[0], name, { directory: cluster.backupFile });
      assert.deepEqual([...missing, ...failed], []);
      const value = performance.now() - begunMs;
      this.#add(`${name}() on one of ${on.members.size} hosts`, value, 'ms', beside, maxRatio);
      return { name: `${name}()`, value };
    };
    await load.commits(5);
    await load.route([]);
    const backup = await order(cluster, 'backup');
    await cluster.loseAll();
    await successor.growTo(4);
    await order(successor, 'restoreAll', backup, 3);
    await successor.untilReplicated();
    assert(await load.readAll(successor.portsWithout()[0]), load.failedReads.at(-1));
    await successor.forEach(load.uniqueKeys, async (port, key) =>
      assert.equal(await successor.store.get(port, key), key),
    );
    await load.route(successor.portsWithout());
    await load.commits(20);
  }

  async #underLoad(action) {
    const [begunMs, first] = [performance.now(), this.load.latenciesMs.length];
    await action();
    return { ms: performance.now() - begunMs, p99: percentile(this.load.latenciesMs.slice(first), 0.99) };
  }

  #add(figure, value, unit, beside, maxRatio) {
    this.rows.push({ figure, value, unit, beside, aim: maxRatio && { atMost: maxRatio * beside.value } });
  }
}
