// The model of a plain peer (plain-graft.mjs) does what real nodes of Go graft did: each line of the scripts in
// test/fixtures/go-graft/behaviour.json, and what the README beside it says of the log files.
import { existsSync, readFileSync } from 'node:fs';
import { copyFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect, type NatsConnection } from 'nats';
import protobuf from 'protobufjs';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { decodeLog } from '../../../src/election/storage/format.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { CLUSTER } from './mixed-cluster.ts';
import { type PlainGraftOptions, PlainPeer, type PlainState } from './plain-peer.ts';

interface Message {
  readonly type: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** A message of the peer's; `to` is the subject. */
interface Said extends Message {
  readonly to: string;
}

/** What came of a line. */
interface Seen extends PlainState {
  readonly said: readonly Said[];
  readonly log: unknown;
}

interface Played {
  readonly said: readonly Said[];
  readonly then: Omit<Seen, 'said'>;
}

type Line =
  | (Played & { readonly send: Message })
  | (Played & { readonly await: string })
  | { readonly recovered: { readonly term: number; readonly vote: string } }
  | { readonly signal: 'SIGTERM' | 'SIGKILL'; readonly logLeft: boolean };

interface Script {
  readonly what: string;
  readonly start: { readonly size: number; readonly position?: number; readonly log?: string };
  readonly steps: readonly Line[];
}

const LIMIT = { timeout: 30_000 };
const fixture = (name: string): string => fileURLToPath(new URL(`../../fixtures/go-graft/${name}`, import.meta.url));
const scripts: readonly Script[] = JSON.parse(readFileSync(fixture('behaviour.json'), 'utf8'));

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(() => server.stop());

/** Its log is a copy of the fixture, if one is named. */
async function startPeer(log: string | undefined, options: Partial<PlainGraftOptions> = {}): Promise<PlainPeer> {
  const path = join(scratchDirectory(), 'graft.log');
  if (log !== undefined) await copyFile(fixture(log), path);
  const peer = new PlainPeer('plain', { cluster: CLUSTER, size: 3, servers: server.url, log: path, ...options });
  onTestFinished(() => peer.kill());
  await vi.waitUntil(() => peer.hasStarted || peer.isCrashed, LIMIT);
  return peer;
}

const { root } = protobuf.parse(readFileSync(new URL('go/plain-graft.proto', import.meta.url), 'utf8'), {
  keepCase: true,
});
const TYPES: Readonly<Record<string, string>> = {
  vote_request: 'VoteRequest',
  vote_response: 'VoteResponse',
  heartbeat: 'Heartbeat',
};

/** Speaks to one peer, as its cluster, and hears what it says. */
class Interlocutor {
  readonly #peer: PlainPeer;
  readonly #connection: NatsConnection;
  readonly #said: Said[] = [];

  private constructor(peer: PlainPeer, connection: NatsConnection) {
    this.#peer = peer;
    this.#connection = connection;
    connection.subscribe('graft.>', { callback: (_error, { subject, data }) => this.#hear(subject, data) });
  }

  static async meet(peer: PlainPeer): Promise<Interlocutor> {
    const connection = await connect({ servers: server.url, noEcho: true });
    onTestFinished(() => connection.close());
    const interlocutor = new Interlocutor(peer, connection);
    await connection.flush();
    return interlocutor;
  }

  /** Does what a line says, and tells what came of it. */
  async play(line: { readonly send: Message } | { readonly await: string }): Promise<Seen> {
    this.#said.length = 0;
    const awaitsHeartbeat = 'await' in line && line.await === 'its first heartbeat';
    if ('send' in line) this.#send(line.send);
    else if (awaitsHeartbeat) await vi.waitUntil(() => this.#said.length > 0, LIMIT);
    const passes = 'await' in line && !awaitsHeartbeat;
    const state = await this.#peer.ask(this.#connection, passes ? 'electionTimeout' : 'state');
    // Those that nobody waited for are not in the scripts.
    const said = this.#said.filter(({ type }) => awaitsHeartbeat || type !== 'Heartbeat');
    return { said: said.slice(0, awaitsHeartbeat ? 1 : undefined), ...state, log: await readLog(this.#peer) };
  }

  #send({ type, fields: { CurrentState: position, ...fields } }: Message): void {
    const subject = Object.keys(TYPES).find((name) => TYPES[name] === type);
    const bytes = typeof position === 'string' ? { CurrentState: Buffer.from(position, 'hex') } : {};
    const payload = root
      .lookupType(`graft.${type}`)
      .encode({ ...fields, ...bytes })
      .finish();
    this.#connection.publish(`graft.${type === 'VoteResponse' ? this.#peer.id : CLUSTER}.${subject}`, payload);
  }

  #hear(to: string, data: Uint8Array): void {
    const type = TYPES[to.split('.').at(-1) ?? ''] ?? to;
    const message = root.lookupType(`graft.${type}`);
    const { CurrentState: position, ...fields } = message.toObject(message.decode(data), {
      longs: Number,
      defaults: true,
    });
    const text = position === undefined ? {} : { CurrentState: Buffer.from(position).toString('hex') };
    this.#said.push({ type, to, fields: { ...fields, ...text } });
  }
}

async function readLog({ log }: PlainPeer): Promise<unknown> {
  const bytes = await readFile(log);
  const { term, votedFor = '' } = decodeLog(bytes, log);
  return bytes.length === 0 ? 'empty' : { term, vote: votedFor };
}

test.each(scripts)('as Go graft did: $what', async ({ start: { log, ...start }, steps }) => {
  const peer = await startPeer(log, { ...start, isPatient: true });
  const interlocutor = await Interlocutor.meet(peer);
  const lines: readonly Line[] = JSON.parse(JSON.stringify(steps).replaceAll('(the peer)', peer.id));
  for (const [index, line] of lines.entries()) {
    if ('recovered' in line) {
      expect(peer.recovered).toEqual(line.recovered);
    } else if ('signal' in line) {
      await (line.signal === 'SIGTERM' ? peer.terminate() : peer.kill());
      expect(existsSync(peer.log)).toBe(line.logLeft);
    } else {
      const { said, then } = line;
      expect(await interlocutor.play(line), `line ${index + 1}`).toEqual({ said, ...then });
    }
  }
});

// Those of terms beyond 2^53 are left out: the model keeps terms as numbers, and no node of ours gets there.
test.each([
  { log: 'log-fresh-vote.json', term: 1, vote: '64fa41e8a60928e055e66e4ee7' },
  { log: 'log-later-term.json', term: 8, vote: '26a0d6ce68f5217435d1a8e9fe' },
  { log: 'log-no-vote.json', term: 12, vote: '' },
  { log: 'log-legacy-digest.json', term: 5, vote: 'cdcf862a4f69d7f263d24c1abe' },
  { log: 'log-empty.json', term: 0, vote: '' },
])('as Go graft did: starts with $log', async ({ log, term, vote }) => {
  expect((await startPeer(log)).recovered).toEqual({ term, vote });
});

test.each(['log-truncated.json', 'log-flipped-byte.json'])('as Go graft did: does not start with %s', async (log) => {
  expect((await startPeer(log)).isCrashed).toBe(true);
});

test('after its own late heartbeat, a peer names itself as leader while it follows the new one', async () => {
  const peer = await startPeer(undefined, { isPatient: true });
  const interlocutor = await Interlocutor.meet(peer);
  const send = (type: string, fields: Message['fields']) => interlocutor.play({ send: { type, fields } });
  await send('VoteRequest', { Term: 2, Candidate: 'a' });
  await send('Heartbeat', { Term: 1, Leader: peer.id });
  const seen = await send('Heartbeat', { Term: 2, Leader: 'a' });
  expect(seen).toMatchObject({ state: 'FOLLOWER', term: 2, leader: peer.id });
  await expect.poll(() => peer.leader, LIMIT).toMatchObject({ term: 2, leader: 'a' });
});
