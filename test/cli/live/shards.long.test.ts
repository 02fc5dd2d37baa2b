// `graft run --shards`: a program for each shard that a copy leads (docs/reference/cli.md).
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { isGone } from '../../../scripts/harness/subprocess.mjs';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { GraftProcess } from '../graft-process.ts';

vi.setConfig({ testTimeout: 180_000 });

const SHARDS = 6;
const ALL = Array.from({ length: SHARDS }, (_, shard) => shard);

/** Says when it begins and ends. It needs a moment to end. */
const PROGRAM = `
trap 'sleep 0.1; echo "ended $GRAFT_SHARD $GRAFT_TERM"; exit 0' TERM
echo "began $GRAFT_SHARD $GRAFT_TERM $GRAFT_ELECTION $$"
while :; do sleep 0.05; done`;

/** Returns the shards whose programs run in a copy. One that is killed near the end of its lease says nothing. */
function running({ stdout }: GraftProcess): readonly number[] {
  return [...stdout.matchAll(/^began (\d+) .* (\d+)\n/gm)]
    .filter(([, , pid]) => !isGone(Number(pid)))
    .map(([, shard]) => Number(shard));
}

test.each(['voters', 'JetStream'])(
  'through %s each copy runs a program for each of its shards; they move when a copy comes, dies or ends',
  async (keeper) => {
    const servers = keeper === 'JetStream' ? await JetstreamCluster.start(1) : await NatsServer.start();
    const folder = await mkdtemp(join(tmpdir(), 'graft-shards-'));
    const started: GraftProcess[] = [];
    onTestFinished(async () => {
      for (const one of started) await one[Symbol.asyncDispose]();
      await servers[Symbol.asyncDispose]();
      await rm(folder, { recursive: true, force: true });
    });
    const address = 'urls' in servers ? servers.urls.join() : servers.url;
    const start = async ([command, ...words]: readonly string[]) => {
      const one = await GraftProcess.start([String(command), '--server', address, ...words]);
      started.push(one);
      return one;
    };
    for (const id of keeper === 'voters' ? ['v1', 'v2', 'v3'] : []) {
      await start(['voters', '--id', id, '--voters', 'v1,v2,v3', '--dir', join(folder, id), '--promise', '3s']);
    }
    const where = ['run', '--pool', 'orders', ...(keeper === 'JetStream' ? ['--jetstream'] : [])];
    const copy = () => start([...where, '--shards', String(SHARDS), '--', 'sh', '-c', PROGRAM]);
    const untilRunning = (copies: readonly GraftProcess[], sizes: readonly number[]) =>
      vi.waitFor(
        () => {
          expect(copies.map((one) => running(one).length)).toEqual(sizes);
          expect(copies.flatMap(running).sort()).toEqual(ALL);
        },
        { timeout: 60_000, interval: 50 },
      );

    const first = await copy();
    await untilRunning([first], [SHARDS]);
    expect(first.stdout).toMatch(/^began 3 \d+ shard\.3 \d+$/m);
    await first.logs(/shard 3: this node leads term \d+: the program is started/);

    const second = await copy();
    await untilRunning([first, second], [3, 3]);

    // Resolves when its programs have ended too. Nobody but the guard can end them.
    expect(await second.end('SIGKILL')).toBe('SIGKILL');
    await untilRunning([first], [SHARDS]);

    const saidBefore = first.stdout.length;
    expect(await first.end('SIGTERM')).toBe(0);
    for (const shard of ALL) expect(first.stdout.slice(saidBefore)).toContain(`ended ${shard} `);
    expect(running(first)).toEqual([]);
  },
);
