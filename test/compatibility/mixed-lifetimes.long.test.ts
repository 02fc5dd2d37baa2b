// Rule 49, expiry: a map of the last release is upgraded and rolled back under writes, in simulated time.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { Cluster } from '../replica/members/cluster.ts';
import { clockWithWrongDate } from '../support/settable-clock.ts';

const timings = { heartbeatIntervalMs: 500, electionTimeoutMinMs: 1_500, electionTimeoutMaxMs: 2_500 };
const TTLS_MS = [100_000, 3_000, 40_000, 12_000];

let OldMap = null;
beforeAll(async () => {
  ({ ReplicatedMap: OldMap } = await import(pathToFileURL(join(builtRelease(), 'dist/replica/index.js')).href));
}, 600_000);

test.each([
  { stop: 'close', writeEveryMs: 300, errorsMs: [0, 0, 0], snapshotAfterBytes: 1 },
  { stop: 'kill', writeEveryMs: 300, errorsMs: [0, 20_000, -20_000], snapshotAfterBytes: undefined },
  { stop: 'close', writeEveryMs: 20_000, errorsMs: [-20_000, 0, 20_000], snapshotAfterBytes: 1 },
  { stop: 'kill', writeEveryMs: 20_000, errorsMs: [0, 0, 0], snapshotAfterBytes: undefined },
])(
  'no key expires early, with $stop, a write every $writeEveryMs ms, and dates that are wrong by $errorsMs ms',
  async ({ stop, writeEveryMs, errorsMs, snapshotAfterBytes }) => {
    const cluster = new Cluster();
    const dueMs = new Map<string, number>();
    const [early, expired, acknowledged] = [[], new Set<string>(), []];
    async function watch(map): Promise<void> {
      for await (const { key, value } of map.changes()) {
        if (value !== undefined) continue;
        expired.add(key);
        // Dates are whole milliseconds.
        if (cluster.clock.nowMs() < dueMs.get(key) - 1) early.push(key);
      }
    }
    const releaseOf = (library) => ({
      async start(options) {
        const { clock } = clockWithWrongDate(options.clock, errorsMs['abc'.indexOf(options.id)]);
        const map = await library.start({ ...options, clock });
        void watch(map);
        return map;
      },
    });
    const members = await cluster.found('abc', () => ({ timings, snapshotAfterBytes, release: releaseOf(OldMap) }));

    let timer = cluster.clock.setTimer(0, function write() {
      const [key, ttlMs] = [`key${dueMs.size}`, TTLS_MS[dueMs.size % TTLS_MS.length]];
      dueMs.set(key, cluster.clock.nowMs() + ttlMs);
      // A write fails if its replica is stopped meanwhile.
      members[dueMs.size % 3].map.set(key, true, { ttlMs }).then(
        () => acknowledged.push(key),
        () => undefined,
      );
      timer = cluster.clock.setTimer(writeEveryMs, write);
    });
    for (const library of [ReplicatedMap, OldMap]) {
      for (const at of [0, 1, 2]) {
        if (stop === 'close') await cluster.settled(members[at].map.close());
        members[at].kill();
        await cluster.run(3_000);
        members[at] = await cluster.restart(members[at], { release: releaseOf(library) });
        await cluster.run(5_000);
        // Each release leads after the other, and after its own restart.
        await cluster.elect(members[at]);
        await cluster.run(12_000);
      }
    }
    timer.cancel();
    await cluster.run(TTLS_MS[0] + 30_000);

    expect(early).toEqual([]);
    expect(acknowledged.length).toBeGreaterThan(dueMs.size / 2);
    expect(acknowledged.filter((key) => !expired.has(key))).toEqual([]);
    expect(cluster.all.flatMap(({ codes }) => codes).filter((code) => /DIVERGED|DIFFER|INTERNAL/.test(code))).toEqual(
      [],
    );
    for (const { status } of members) expect(status.verifiedIndex).toBe(members[0].status.appliedIndex);
  },
  120_000,
);
