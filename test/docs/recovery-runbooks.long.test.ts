// The runbooks of docs/operations/recovery.md for the replicas of a cluster, on real processes, after each way to
// found a cluster. The commands come from the page, and from what those commands print.
import { execSync } from 'node:child_process';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { freePorts } from '../../scripts/harness/ports.mjs';
import { graftHere } from '../cli/graft-here.ts';
import { GraftProcess, NEEDS_INIT } from '../cli/graft-process.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { codeBlocks, withFixedFileName } from './code-blocks.ts';
import { graftInit } from './graft-init.ts';
import { readPage } from './pages.ts';

const EVENTUALLY = { timeout: 60_000, interval: 300 };
const LIMIT = { timeout: 240_000 };
const VOTERS = ['a', 'b', 'c'];
const LEARNER = 'd';
const IDS = [...VOTERS, LEARNER];

const pages = await Promise.all([readPage('docs/operations/backups.md'), readPage('docs/operations/recovery.md')]);
const blocks = pages.flatMap(({ path, text }) => codeBlocks(path, text.replace(/^ +/gm, '')));

let nats: NatsServer;
beforeAll(async () => {
  nats = await NatsServer.start();
});
afterAll(() => nats[Symbol.asyncDispose]());

type Founding = 'NATS' | '--peers' | '--join';

/** The machines of one cluster, and their operator. */
class Site {
  readonly #founding: Founding;
  readonly #scheme: string;
  readonly #folder: string;
  readonly #ports: readonly number[];
  readonly #running = new Map<string, GraftProcess>();
  #moved = 0;

  /** Founds a cluster in which all of `ids` have read that `colour` is `blue`. */
  static async found(founding: Founding, ids: readonly string[], scheme = 'http'): Promise<Site> {
    const site = new Site(founding, scheme, scratchDirectory(), await freePorts(2 * IDS.length));
    onTestFinished(() => site.stop(IDS));
    await graftInit(site.#folder, ...ids);
    await site.startAsUsual(ids);
    await site.expectHealthy();
    await site.put('a', 'blue');
    await site.expectColour(ids, 'blue');
    return site;
  }

  private constructor(founding: Founding, scheme: string, folder: string, ports: readonly number[]) {
    this.#founding = founding;
    this.#scheme = scheme;
    this.#folder = folder;
    this.#ports = ports;
  }

  async startAsUsual(ids: readonly string[]): Promise<void> {
    const start = (id: string) => this.#start(id, ['kv', '--id', id, '--dir', id, ...this.#membershipFlags(id)]);
    await Promise.all(ids.map(start));
  }

  /** Runs the `graft kv` commands in the output of a recovery, with the words in capitals filled in. */
  async startAsPrinted(output: string): Promise<void> {
    const lines = output.split('\n').filter((line) => /^ +graft kv /.test(line));
    for (const line of lines.filter((each) => each.includes('--join nats') === (this.#founding === 'NATS'))) {
      const [, id = ''] = /--id (\S+)/.exec(line) ?? [];
      const filled = line.replace('DIR', id).replace(/URL_OF_(\S+)/g, (_, other) => this.#urlOf(other));
      await this.#start(id, filled.trim().split(' ').slice(1));
    }
  }

  async stop(ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.#running.get(id)?.end('SIGKILL')));
    for (const id of ids) this.#running.delete(id);
  }

  async moveAway(ids: readonly string[]): Promise<void> {
    for (const id of ids) await rename(join(this.#folder, id), join(this.#folder, `${id}.${++this.#moved}`));
  }

  /** Runs a marked block of the page for the node `id`, and returns the output of its last command. */
  async run(mark: string, id = 'a', exitCode = 0): Promise<string> {
    const values = { a: id, './a': join(this.#folder, id), 'flags.snapshot': join(this.#folder, 'flags.snapshot') };
    values['rescue.snapshot'] = values['flags.snapshot'];
    const endpoints = [...this.#running.keys()].map((each) => this.#urlOf(each)).join();
    const env = { ...this.#env, ...(this.#founding !== 'NATS' && { GRAFT_ENDPOINTS: endpoints }) };
    let output = '';
    const shown = withFixedFileName(blocks.find((block) => block.mark === `runs: ${mark}`)?.code ?? '');
    for (const line of shown.trim().split('\n')) {
      const [, ...words] = line.split(' ').map((word) => values[word] ?? word);
      const { code, stdout, stderr } = await graftHere(words, { env });
      expect(code, `${line}\n${stdout}${stderr}`).toBe(exitCode);
      output = stdout;
    }
    return output;
  }

  /** Follows the runbook for a lost majority, with the directory of `survivor`. */
  async forceNewCluster(survivor: string): Promise<void> {
    await this.stop(VOTERS);
    const output = await this.run('force', survivor);
    await this.startAsUsual([survivor]);
    await this.moveAway(VOTERS.filter((id) => id !== survivor));
    await this.startAsPrinted(output);
  }

  async expectHealthy(): Promise<void> {
    await vi.waitFor(async () => {
      const output = await this.run('check');
      for (const id of this.#running.keys()) expect(output).toMatch(new RegExp(`[●○] +${id} .* (voter|learner)`));
    }, EVENTUALLY);
  }

  async put(id: string, body: string): Promise<void> {
    expect((await this.#request(id, { method: 'PUT', body })).status).toBe(200);
  }

  /** The first answer counts, so a node that serves another cluster for a moment fails the test. */
  async expectColour(ids: readonly string[], colour: string): Promise<void> {
    for (const id of ids) expect(await (await this.#request(id)).text(), id).toBe(colour);
  }

  /** All disks are full while this file exists. */
  get fullMarker(): string {
    return join(this.#folder, 'full');
  }

  /** Runs a marked block of `curl` commands on the node `a`. */
  curl(mark: string): void {
    const { code } = blocks.find((block) => block.mark === `runs: ${mark}`);
    execSync(`set -e\n${code.replaceAll(':7500', `:${this.#ports[0]}`)}`);
  }

  /** Returns the status of one attempt to write a key on the node `a`. */
  async tryPut(key: string): Promise<number> {
    return (await fetch(`http://127.0.0.1:${this.#ports[0]}/kv/${key}`, { method: 'PUT', body: 'x' })).status;
  }

  async untilAnyLogs(pattern: RegExp): Promise<void> {
    await vi.waitUntil(() => [...this.#running.values()].some(({ stderr }) => pattern.test(stderr)), EVENTUALLY);
  }

  async expectHeld(id: string): Promise<void> {
    await this.#running.get(id)?.logs(/CLUSTER_MISMATCH: this recovered replica is held/);
  }

  /** Status shows a hold at once, but it survives a kill only when it has been written. */
  async untilHoldIsStored(id: string): Promise<void> {
    const readLog = async () => JSON.parse((await graftHere(['log', join(this.#folder, id), '--json'])).stdout);
    await expect.poll(readLog, EVENTUALLY).toMatchObject({ isHeld: true });
  }

  get #env(): Record<string, string> {
    return { GRAFT_CLUSTER: 'flags', ...(this.#founding === 'NATS' && { NATS_URL: nats.url }) };
  }

  #urlOf(id: string): string {
    return `${this.#scheme}://127.0.0.1:${this.#ports[IDS.length + IDS.indexOf(id)]}`;
  }

  #membershipFlags(id: string): readonly string[] {
    if (id !== LEARNER && this.#founding !== '--join') return ['--voters', VOTERS.join()];
    if (this.#founding === 'NATS') return ['--learner', '--join', 'nats'];
    const targets = this.#founding === '--peers' ? VOTERS : ['a'];
    const entry = id === 'a' ? ['--voters', 'a'] : ['--join', targets.map((each) => this.#urlOf(each)).join()];
    return ['--address', this.#urlOf(id), ...entry, ...(id === LEARNER ? ['--learner'] : [])];
  }

  async #start(id: string, args: readonly string[]): Promise<void> {
    const peers = VOTERS.map((voter) => `${voter}=${this.#urlOf(voter)}`).join();
    const kept = [
      ...['--serve', `${this.#ports[IDS.indexOf(id)]}`, '--allow-admin', '--election-timeout-min', '750ms'],
      ...(this.#founding === '--peers' && id !== LEARNER ? ['--peers', peers] : []),
    ];
    const process = await GraftProcess.start([...args, ...kept], {
      cwd: this.#folder,
      env: {
        ...NEEDS_INIT,
        ...this.#env,
        FULL_MARKER: this.fullMarker,
        NODE_OPTIONS: `--import ${new URL('./full-disk.mjs', import.meta.url)}`,
      },
    });
    onTestFailed(() => console.error(`--- ${args.join(' ')}\n${process.stderr}`));
    this.#running.set(id, process);
  }

  #request(id: string, init?: RequestInit): Promise<Response> {
    return vi.waitFor(async () => {
      const response = await fetch(`http://127.0.0.1:${this.#ports[IDS.indexOf(id)]}/kv/colour`, init);
      expect(response.status).toBeLessThan(500);
      return response;
    }, EVENTUALLY);
  }
}

test.each([
  ['--peers', 'as printed', 'http'],
  ['--peers', 'with --voters', 'http'],
  ['--join', 'with --voters', 'grpc'],
  ['NATS', 'with --voters', undefined],
] as const)(
  'founded with %s: only a learner survives, and founders that start %s join it',
  LIMIT,
  async (founding, how, scheme) => {
    const site = await Site.found(founding, IDS, scheme);
    await site.stop(IDS);
    const forced = await site.run('force', LEARNER);
    await site.startAsUsual([LEARNER]);
    await site.expectColour([LEARNER], 'blue');
    await site.moveAway(VOTERS);
    if (how === 'as printed') await site.startAsPrinted(forced);
    else if (founding !== '--join') await site.startAsUsual(VOTERS);
    else {
      // The only founder comes last, when the cluster already has a quorum without it.
      await site.startAsUsual(['b']);
      await site.expectHealthy();
      await site.startAsUsual(['a', 'c']);
    }
    await site.expectColour(VOTERS, 'blue');
    await site.expectHealthy();
  },
);

test.each(['http', 'grpc'])(
  'over %s, a founder that is forced beside its cluster is held, and can join it again',
  LIMIT,
  async (scheme) => {
    const site = await Site.found('--join', VOTERS, scheme);
    await site.stop(['a']);
    await site.run('force', 'a');
    await site.put('b', 'green');
    await site.startAsUsual(['a']);
    await vi.waitFor(
      async () => expect(await site.run('check', 'a', 4)).toMatch(/[bc] leads, term \d{1,3}\n.*! a is held/s),
      EVENTUALLY,
    );

    await site.untilHoldIsStored('a');
    await site.stop(VOTERS);
    await site.startAsUsual(['a']);
    await site.expectHeld('a');
    await site.startAsUsual(['b', 'c']);
    await site.expectColour(['b', 'c'], 'green');

    await site.stop(['a']);
    await site.moveAway(['a']);
    await site.startAsPrinted(' graft kv --id a --dir DIR --address URL_OF_a --join URL_OF_b');
    await site.expectColour(['a'], 'green');
  },
);

test.each(['NATS', '--peers', '--join'] as const)(
  'founded with %s: full disks, a lost majority, vanished directories, and a held node whose state is kept',
  LIMIT,
  async (founding) => {
    const site = await Site.found(founding, VOTERS);
    for (const key of ['jobs/1', 'jobs/2']) await expect.poll(() => site.tryPut(key), EVENTUALLY).toBe(200);
    await writeFile(site.fullMarker, '');
    let count = 0;
    await expect.poll(() => site.tryPut(`more/${count++}`), EVENTUALLY).toBe(507);
    await site.run('rescue');
    site.curl('shrink');
    await rm(site.fullMarker);
    await site.put('b', 'green');
    await site.expectColour(VOTERS, 'green');

    await site.forceNewCluster('b');
    await site.expectColour(VOTERS, 'green');
    await site.expectHealthy();

    await site.moveAway(VOTERS);
    // A replica notices at its next write, but not within 20 ms of the previous one.
    const writing = setInterval(() => site.tryPut('lost').catch(() => undefined), 200);
    await site.untilAnyLogs(/a-directory-vanishes/).finally(() => clearInterval(writing));
    await site.run('rescue');
    await site.stop(VOTERS);
    const restored = await site.run('restore', 'c');
    await site.startAsUsual(['c']);
    await site.startAsPrinted(restored);
    await site.expectColour(VOTERS, 'green');
    await site.expectHealthy();

    await site.run('save');
    await site.put('a', 'red');
    await site.stop(['c']);
    await site.moveAway(['c']);
    await site.run('restore', 'c');
    await site.startAsUsual(['c']);
    await site.expectHeld('c');
    await site.expectColour(['a', 'b'], 'red');
    await site.forceNewCluster('c');
    await site.expectColour(VOTERS, 'green');
  },
);
