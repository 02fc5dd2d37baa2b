import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ensureNatsServer } from '../scripts/install/ensure-nats-server.mjs';
import { buildGoProgram } from './go/build.mjs';
import * as measure from './groups/cases.mjs';
import { GroupCluster, NotSettled } from './groups/cluster.mjs';
import { rowsOf } from './groups/rows.mjs';
import { table } from './report.mjs';
import { median } from './statistics.mjs';

/** What `--case` selects. `down` is `idle` after the kill of one host. */
export const GROUP_CASES = [
  'create',
  'idle',
  'restart',
  'busy',
  'read',
  'cold',
  'new',
  'kill',
  'down',
  'spread',
  'used',
];

/** The library's defaults, which dragonboat is given too. */
const TIMINGS = { electionTimeoutMinMs: 500, electionTimeoutMaxMs: 1_000, heartbeatIntervalMs: 100 };
/** dragonboat quiesces a group after 20 of its shortest election timeouts without work. */
const QUIESCE_MS = 22 * TIMINGS.electionTimeoutMinMs;

const FULL = {
  ...{ groups: 3_000, spreads: [30, 300], warmUpMs: 6_000, turns: 9, turnMs: 500, readTurns: 30, newGroups: 31 },
  readsPerTurn: 5_000,
  used: { groups: 40, writes: 3_000, restMs: 20_000 },
  ...{ calmMs: 1_000, idleTurns: 5, idleMs: 1_000, failovers: 3, limitMs: 120_000, peerLimitMs: 120_000 },
};
const TINY = {
  ...{ isTiny: true, readsPerTurn: 10 },
  used: { groups: 1, writes: 3, restMs: 0 },
  ...{ groups: 12, spreads: [3], warmUpMs: 10, turns: 1, turnMs: 20, readTurns: 1, newGroups: 1 },
  ...{ calmMs: 10, idleTurns: 1, idleMs: 120, failovers: 1, limitMs: 120_000, peerLimitMs: 120_000 },
};

/** Measures a `ReplicaHost` beside a stand-alone replica, separate replicas and dragonboat (docs/internals/benchmarks.md). */
export const groups = {
  name: 'groups',
  about: '3 hosts with 3,000 groups beside one replica and dragonboat: at rest, one busy, load spread, kill -9',
  async run(options) {
    const { tiny, cases = GROUP_CASES, withoutPeers } = options;
    const plan = { ...(tiny ? TINY : FULL), ...(options.groups && { groups: options.groups }) };
    const why = (tiny && 'too little is measured to compare') || (withoutPeers && '--without-peers');
    const go = why ? { why } : buildGoProgram('dragonboat');
    const run = new GroupsRun(plan, cases, await systemsOf(options, plan, go.program), options.progress);
    if (go.program === undefined) run.notes.push(`dragonboat is left out: ${go.why}`);
    try {
      await run.all();
      return { rows: rowsOf(run.results, plan), notes: run.notes };
    } catch (cause) {
      throw new Error(`the run broke off after these figures:\n${table(rowsOf(run.results, plan))}`, { cause });
    } finally {
      go.program?.remove();
    }
  },
};

async function systemsOf({ library, profiles, withoutPeers }, { limitMs, peerLimitMs }, program) {
  const { path: natsPath } = await ensureNatsServer();
  const config = { payloadBytes: 256, timings: TIMINGS };
  const command = [process.execPath, '--expose-gc', fileURLToPath(new URL('groups/member.mjs', import.meta.url))];
  const ours = (name, system, more) => ({
    ...{ name, command, natsPath, limitMs, ...more },
    config: { ...config, system, library: library.folder },
  });
  // Its clock counts ticks, so it takes no notice of a pause.
  const dragonboat = (name, quiesce) =>
    program && {
      ...{ name, command: [program.binary], limitMs: peerLimitMs, pauses: true },
      config: { ...config, system: name, quiesce },
    };
  return {
    host: ours('a host', 'host', { profiles }),
    small: ours('a host with one group', 'host'),
    single: ours('one replica', 'single'),
    separate: withoutPeers ? undefined : ours('separate replicas', 'separate', { limitMs: peerLimitMs }),
    plain: dragonboat('dragonboat', false),
    quiescent: dragonboat('dragonboat with Quiesce', true),
  };
}

/** Orders the cases so that they share clusters. `results[case][system]` is what the case has returned for that system. */
class GroupsRun {
  results = {};
  notes = [];
  #plan;
  #cases;
  #systems;
  #progress;

  constructor(plan, cases, systems, progress) {
    this.#plan = plan;
    this.#cases = cases;
    this.#systems = systems;
    this.#progress = progress;
  }

  /** Starting processes is most of a tiny run, so it has only one host cluster and one replica, which serve all cases. */
  async all() {
    if (this.#plan.isTiny) return await this.#many();
    if (this.#wants(...GROUP_CASES.filter((name) => name !== 'spread' && name !== 'used'))) await this.#many();
    if (this.#wants('spread')) await this.#spread();
    await this.#separate();
    if (this.#wants('used')) await this.#with(['host'], ({ host }) => this.#used(host));
  }

  /** The cases with many groups. An idle host costs too little to disturb another system's turn. */
  async #many() {
    const plan = this.#plan;
    await this.#with(['single', 'host', ...(plan.isTiny ? [] : ['small'])], async ({ single, ...hosts }) => {
      const { host, small } = hosts;
      await Promise.all([single.grow(1), host.grow(1), small?.grow(1)]);
      await this.#atRest(hosts, plan.calmMs);
      // Before any load, so that the logs are short.
      await this.#each('restart', { host }, () => host.restart());
      if (this.#wants('busy', 'cold', 'new')) {
        await measure.warmUp(host, 1, plan);
        await measure.warmUp(single, 1, plan);
      }
      await this.#case('read', { host, single }, (all) => measure.reads(all, plan));
      await this.#each('new', { host }, () => measure.newGroup(host, plan.newGroups, plan));
      await this.#withPeer('quiescent', async (quiescent) => {
        await this.#atRest({ quiescent }, QUIESCE_MS);
        if (this.#wants('busy', 'cold')) await measure.warmUp(quiescent, 1, { warmUpMs: 1_000 });
        await this.#underLoad({ host, single, quiescent });
        await this.#each('new', { quiescent }, () => measure.newGroup(quiescent, 5, plan));
        await this.#kill({ quiescent }, QUIESCE_MS);
      });
      await this.#underLoad({ host, single });
      if (plan.isTiny && this.#wants('spread')) await this.#spreadOver({ host, single });
      if (plan.isTiny) await this.#used(host);
      if (this.#wants('down')) small?.kill(small.members[0]);
      const failover = this.#failover(single);
      if (!plan.isTiny) await failover;
      await Promise.all([failover, this.#kill(hosts, plan.calmMs)]);
    });
    await this.#withPeer(
      'plain',
      async (plain) => {
        await this.#atRest({ plain }, this.#plan.calmMs);
        await this.#each('restart', { plain }, () => plain.restart());
        await this.#kill({ plain }, this.#plan.calmMs);
      },
      ['create', 'idle', 'restart', 'kill', 'down'],
    );
  }

  /** The load spread over all groups of a cluster. */
  async #spread() {
    const plan = this.#plan;
    await this.#with(['host', 'single'], async ({ host, single }) => {
      await Promise.all([host.grow(plan.spreads[0]), single.grow(1)]);
      await measure.warmUp(host, host.size, plan);
      await measure.warmUp(single, 1, plan);
      await this.#withPeer('plain', (plain) => this.#spreadOver({ host, single, plain }), ['spread']);
      await this.#spreadOver({ host, single });
    });
  }

  /** These cannot take turns: at rest they would slow the others, and a pause would cost them their leases. */
  #separate() {
    return this.#withPeer('separate', (separate) => this.#spreadOver({ separate }), ['spread']);
  }

  async #spreadOver(clusters) {
    const { single: _single, ...growing } = clusters;
    for (const count of this.#plan.spreads) {
      if (this.#isMeasured(`spread-${count}`, clusters)) continue;
      for (const [key, cluster] of Object.entries(growing)) {
        await cluster.grow(count);
        await measure.warmUp(cluster, count, { warmUpMs: this.#plan.warmUpMs / (key === 'separate' ? 1 : 4) });
      }
      await this.#record(`spread-${count}`, clusters, (all) => measure.commits(all, count, this.#plan));
    }
  }

  /** Creates the groups of the first cluster, and measures all clusters at rest. */
  async #atRest(clusters, calmMs) {
    const [[key, cluster]] = Object.entries(clusters);
    this.#progress(`create: ${cluster.name}`);
    const { before, ms } = await measure.create(cluster, this.#plan);
    this.results.create = { ...this.results.create, [key]: ms };
    await sleep(calmMs);
    await this.#case('idle', clusters, (all) => measure.idle(all, this.#plan));
    if (this.#wants('idle')) this.results.idle[key].memory = await measure.memory(cluster, before);
  }

  #used(host) {
    return this.#each('used', { host }, () => measure.used(host, this.#plan));
  }

  async #underLoad(clusters) {
    const { single: _single, ...withMany } = clusters;
    await this.#case('busy', clusters, (all) => measure.commits(all, 1, this.#plan));
    await this.#case('cold', withMany, (all) => measure.cold(all, this.#plan));
  }

  async #failover(single) {
    await this.#each('kill', { single }, async () => {
      const samples = [];
      while (samples.length < this.#plan.failovers) {
        if (samples.length > 0) await single.restart();
        samples.push(...(await measure.crash(single, this.#plan)).inUseMs);
      }
      return median(samples);
    });
  }

  /** Kills a process of the first cluster, and measures all clusters at rest afterwards. */
  async #kill(clusters, calmMs) {
    if (!this.#wants('kill', 'down')) return;
    const [[key, cluster]] = Object.entries(clusters);
    this.#progress(`kill: ${cluster.name}`);
    await measure.gather(cluster, this.#plan);
    await sleep(calmMs);
    await cluster.profiled('kill', async () => {
      const { inUseMs, untilAllLed, lostLeases } = await measure.crash(cluster, this.#plan);
      const result = { inUseMs };
      this.results.kill = { ...this.results.kill, [key]: result };
      // A quiescent group does not notice that its leader has died.
      if (key !== 'quiescent') result.allMs = await untilAllLed();
      await sleep(3 * this.#plan.calmMs);
      result.lostLeases = await lostLeases();
    });
    await this.#case('down', clusters, (all) => measure.idle(all, this.#plan));
  }

  #wants(...names) {
    return names.some((name) => this.#cases.includes(name));
  }

  #isMeasured(name, clusters) {
    return Object.keys(clusters).every((key) => this.results[name]?.[key] !== undefined);
  }

  /** Runs a case if it is selected, and has not run yet beside a peer. */
  async #case(name, clusters, run) {
    if (this.#wants(name) && !this.#isMeasured(name, clusters)) await this.#record(name, clusters, run);
  }

  #each(name, clusters, run) {
    return this.#case(name, clusters, async () => [await run()]);
  }

  async #record(name, clusters, run) {
    const all = Object.values(clusters);
    this.#progress(`${name}: ${all.map((cluster) => cluster.name).join(', ')}`);
    // A restart ends the processes that would be profiled.
    const results = await (name === 'restart' ? run(all) : all[0].profiled(name, () => run(all)));
    const bySystem = Object.keys(clusters).map((key, index) => [key, results[index]]);
    this.results[name] = { ...this.results[name], ...Object.fromEntries(bySystem) };
  }

  #with([key, ...others], use, clusters = {}) {
    if (key === undefined) return use(clusters);
    return GroupCluster.during(this.#systems[key], (cluster) =>
      this.#with(others, use, { ...clusters, [key]: cluster }),
    );
  }

  /** Runs a peer if it is available and one of its `cases` is selected. If it does not settle, its other cases are left out. */
  async #withPeer(key, use, cases = ['create', 'idle', 'busy', 'cold', 'new', 'kill', 'down']) {
    const system = this.#systems[key];
    if (system === undefined || !this.#wants(...cases)) return;
    try {
      await GroupCluster.during(system, use);
    } catch (error) {
      if (!(error instanceof NotSettled && error.message.startsWith(system.name))) throw error;
      this.notes.push(error.message);
    }
  }
}
