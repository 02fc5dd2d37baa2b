import assert from 'node:assert';
import { GraftError } from '../../base/errors.ts';
import { type JsonObject, parseJsonObject } from '../../base/json.ts';
import type { NodeId } from '../../base/names.ts';
import type { AdminReply, NodeControls } from '../../election/rpc-driver.ts';
import { type AdminMessage, decodeAdminResponse, encodeAdminRequest } from '../../transport/control/admin.ts';
import type { Inquirer, Question } from '../../transport/control/inquirer.ts';
import type { Bench, DriverCase, RecordingPeer } from './bench.ts';
import { patternOf } from './samples.ts';

/** Longer than two responses. */
const BACKUP_BYTES = 1_200_000;

/** Stands in for a leading replica, and records what it is asked to do. */
class RecordingControls implements NodeControls {
  readonly heartbeatIntervalMs = 1_000;
  readonly calls: unknown[] = [];
  /** The signal of the request `wait`, which ends only when that aborts. */
  waiting: AbortSignal | undefined;
  readonly #bench: Bench;

  constructor(bench: Bench) {
    this.#bench = bench;
  }

  readonly status = () => ({ isLeader: true, term: 7 });

  readonly stepDown = async (to?: NodeId): Promise<void> => {
    this.calls.push({ stepDown: to });
  };

  readonly admin = async (op: string, args: JsonObject, signal: AbortSignal): Promise<AdminReply> => {
    this.calls.push({ op, args });
    if (op === 'echo') return { result: args };
    if (op === 'backup') return { stream: backup() };
    if (op === 'wait') {
      this.waiting = signal;
      this.#bench.notify();
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      this.#bench.notify();
    }
    throw new GraftError('NO_LEADER', 'nobody leads');
  };
}

async function* backup(): AsyncGenerator<Uint8Array> {
  yield patternOf(BACKUP_BYTES);
}

/** Two replicas, and the inquirer of an operator who knows both. */
class Operator {
  readonly #bench: Bench;
  readonly #inquirer: Inquirer;

  private constructor(bench: Bench, inquirer: Inquirer) {
    this.#bench = bench;
    this.#inquirer = inquirer;
  }

  static async start(bench: Bench, { isAllowed }: { readonly isAllowed: boolean }) {
    const { network } = bench;
    assert.ok(network.createInquirer && network.createMember, 'the network needs createMember and createInquirer');
    const start = async (id: string) => {
      const controls = new RecordingControls(bench);
      const permissions = { allowStepDown: isAllowed, allowAdmin: isAllowed };
      return { controls, node: await bench.member({ id, controls, permissions }) };
    };
    const [a, b] = [await start('a'), await start('b')];
    const addresses = [a, b].flatMap(({ node: { id, driver } }) => (driver.address ? [[id, driver.address]] : []));
    const inquirer = await network.createInquirer(Object.fromEntries(addresses));
    bench.closeAtEnd(inquirer);
    await bench.within(inquirer.open(), 'open of the inquirer');
    return { a, b, operator: new Operator(bench, inquirer) };
  }

  /** Returns the responses, by id, once all of `nodes` have responded and no other seems to follow. */
  async ask(nodes: readonly [RecordingPeer, ...RecordingPeer[]], question: Omit<Question, 'cluster'>) {
    const responses = new Map<unknown, JsonObject>();
    const done = new AbortController();
    const hear = ({ payload }: { readonly payload: Uint8Array }): void => {
      const fields = parseJsonObject(payload) ?? {};
      responses.set(fields['id'], fields);
      this.#bench.notify();
    };
    try {
      this.#inquirer.ask({ ...question, cluster: nodes[0].context.cluster }, hear, done.signal);
      await this.#bench.until(() => nodes.every(({ id }) => responses.has(id)), `the ${question.inquiry} request`);
      await this.#bench.quiet();
    } finally {
      done.abort();
    }
    return responses;
  }

  async request({ id, context }: RecordingPeer, op: string, args: object = {}): Promise<AdminMessage> {
    assert.ok(this.#inquirer.exchange, 'the inquirer has no exchange()');
    const done = new AbortController();
    const request = { cluster: context.cluster, to: id, payload: encodeAdminRequest(op, args) };
    const payload = await this.#bench
      .within(this.#inquirer.exchange(request, done.signal), `the request ${op}`)
      .finally(() => done.abort());
    return decodeAdminResponse(payload) ?? assert.fail(`the response to ${op} is damaged`);
  }
}

const STATUS = { inquiry: 'status', of: undefined, body: { to: undefined } } as const;

const CASES: readonly DriverCase[] = [
  {
    title: 'every node responds to a status request, and says that it allows administration',
    async run(bench) {
      const { a, b, operator } = await Operator.start(bench, { isAllowed: true });
      for (const { v, cluster, term, allowAdmin } of (await operator.ask([a.node, b.node], STATUS)).values()) {
        assert.deepEqual({ v, cluster, term, allowAdmin }, { v: 1, cluster: 'suite', term: 7, allowAdmin: true });
      }
    },
  },
  {
    title: 'a step-down request reaches the named node alone, with the successor',
    async run(bench) {
      const { a, b, operator } = await Operator.start(bench, { isAllowed: true });
      await operator.ask([a.node], { inquiry: 'stepDown', of: a.node.id, body: { to: b.node.id } });
      assert.deepEqual([a.controls.calls, b.controls.calls], [[{ stepDown: 'b' }], []]);
    },
  },
  {
    title: 'without permission a step-down is refused, and no administrative request is performed',
    async run(bench) {
      const { a, operator } = await Operator.start(bench, { isAllowed: false });
      // Over a broker nobody may be subscribed to it, so it need not be answered.
      operator.request(a.node, 'echo').catch(() => undefined);
      const responses = await operator.ask([a.node], { inquiry: 'stepDown', of: a.node.id, body: { to: undefined } });
      assert.equal(responses.get('a')?.['error'], 'stepDownOff');
      assert.equal((await operator.ask([a.node], STATUS)).get('a')?.['allowAdmin'], undefined);
      assert.deepEqual(a.controls.calls, []);
    },
  },
  {
    title: 'an administrative request reaches the named replica alone, and returns its result or its error code',
    async run(bench) {
      const { a, b, operator } = await Operator.start(bench, { isAllowed: true });
      const args = { ids: ['d', 'é'] };
      assert.deepEqual((await operator.request(b.node, 'echo', args)).fields['result'], args);
      assert.equal((await operator.request(b.node, 'fail')).fields['code'], 'NO_LEADER');
      assert.deepEqual([a.controls.calls.length, b.controls.calls.length], [0, 2]);
    },
  },
  {
    title: 'a backup that is longer than a response arrives whole',
    async run(bench) {
      const { a, operator } = await Operator.start(bench, { isAllowed: true });
      const { stream } = (await operator.request(a.node, 'backup')).fields;
      let received = Buffer.alloc(0);
      for (;;) {
        const { bytes } = await operator.request(a.node, 'stream.read', { stream, offset: received.length });
        if (bytes.length === 0) break;
        received = Buffer.concat([received, bytes]);
      }
      assert.ok(received.equals(patternOf(BACKUP_BYTES)), 'the backup has changed on its way');
    },
  },
  {
    title: 'close aborts the administrative requests in progress',
    async run(bench) {
      const { a, operator } = await Operator.start(bench, { isAllowed: true });
      operator.request(a.node, 'wait').catch(() => undefined);
      await bench.until(() => a.controls.waiting !== undefined, 'the delivery of the request');
      await bench.within(a.node.driver.close(), 'close of a');
      await bench.until(() => a.controls.waiting?.aborted === true, 'the request');
    },
  },
];

/** The duties of a driver and its `Inquirer` toward a `ClusterClient`. */
export const CONTROL_CASES: readonly DriverCase[] = CASES.map((each) => ({
  ...each,
  claimedBy: ({ administration }) => administration === true,
}));
