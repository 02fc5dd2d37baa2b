// Requests between hosts (docs/internals/groups.md, rule G28), over a channel whose every delivery the test decides.
import { afterEach, expect, test, vi } from 'vitest';
import { HostRequests, notRun } from '../../src/host/links/host-requests.ts';
import { RequestSessions } from '../../src/host/links/request-sessions.ts';
import { SessionOutbox } from '../../src/host/links/session-outbox.ts';
import { decodeSessionMessage, encodeSessionMessage, SESSION_SLOTS } from '../../src/host/wire/codec.ts';
import { seededRng } from '../../src/testing/index.ts';

afterEach(() => void vi.restoreAllMocks());

const textOf = (bytes) => Buffer.from(bytes).toString();

/** Host a sends requests, and host b echoes them. */
class Pair {
  nowMs = 0;
  inFlight = [];
  runs = [];
  refuses = false;
  gate;
  #incarnations = {};
  #count = 0;

  constructor() {
    this.start('a');
    this.start('b');
    this.beat();
  }

  start(id) {
    const incarnation = ++this.#count;
    const lane = { send: (to, _group, frame) => this.inFlight.push({ from: id, to, frame }) };
    const clock = { nowMs: () => this.nowMs, setTimer: () => ({ cancel: () => undefined }) };
    this.#incarnations[id] = incarnation;
    const timing = {
      silenceMs: 2_000,
      electionTimeoutMinMs: 500,
      roundTrips: { shortestMs: () => 0, latestMs: () => 0 },
    };
    this[id] = new HostRequests({ id, incarnation, clock, lane, ...timing, isReachable: () => true });
    this[id].handle('echo', async ({ payload }) => {
      if (this.refuses) return notRun('refuses');
      this.runs.push(textOf(payload.subarray(0, 10)));
      await this.gate;
      return { kind: 'answer', payload };
    });
  }

  beat(fields = {}) {
    const { a, b } = this.#incarnations;
    const session = this.b.sessions.offer('a', a);
    this.a.onAnswer('b', {
      beatIncarnation: a,
      beatNumber: ++this.#count,
      epoch: { incarnation: b },
      session,
      ...fields,
    });
  }

  /** Gives b a session with a, so that its responses pass a window. */
  beatBack() {
    const { a, b } = this.#incarnations;
    const session = this.a.sessions.offer('b', b);
    this.b.onAnswer('a', { beatIncarnation: b, beatNumber: ++this.#count, epoch: { incarnation: a }, session });
  }

  pass(ms) {
    this.nowMs += ms;
    this.beat();
    this.a.tick();
    this.b.tick();
  }

  async send(text, { kind = 'echo', ...limits } = {}) {
    const request = { kind, group: 1, payload: Buffer.from(text) };
    const outcome = await this.a.send('b', request, { timeoutMs: 60_000, ...limits });
    return outcome.kind === 'answer' ? textOf(outcome.payload) : `${outcome.kind}: ${outcome.reason}`;
  }

  async deliver(messages = this.inFlight.splice(0)) {
    for (const { from, to, frame } of messages) {
      const reused = Uint8Array.from(frame);
      this[to].receive(from, reused);
      reused.fill(0);
    }
    await new Promise(setImmediate);
    return messages;
  }

  async exchange(text, options) {
    const outcome = this.send(text, options);
    return { request: await this.deliver(), response: await this.deliver(), outcome: await outcome };
  }
}

test('each request runs once and gets its own answer, although messages are lost, repeated and reordered', async () => {
  const [pair, rng, history, outcomes] = [new Pair(), seededRng(1), [], []];
  const texts = Array.from({ length: 100 }, (_, at) => `r${at}`);
  for (let round = 0; round < 150; round++) {
    if (round < texts.length) outcomes.push(pair.send(texts[round]));
    history.push(...pair.inFlight);
    const late = [0, 1, 2].map(() => history[Math.floor(rng.next() * history.length)]);
    await pair.deliver([...pair.inFlight.splice(0).filter(() => rng.next() < 0.6), ...late].reverse());
    pair.pass(500);
  }
  expect(await Promise.all(outcomes)).toEqual(texts);
  expect(pair.runs.sort()).toEqual(texts.sort());
});

const restart = (id) => (pair) => {
  pair.start(id);
  pair.beat();
};

test.each([
  ['at once', () => undefined, 'isNew', () => true],
  ['after its response has expired', (pair) => pair.pass(1e9), 'isNew', (_, { step }) => step === 'unknown'],
  ['after its slot was reused', (pair) => pair.exchange('y'), 'isNew', (one, other) => one.serial !== other.serial],
  ['after a restart of the receiver', restart('b'), 'isForThisProcess', () => true],
  ['after a restart of the sender', restart('a'), 'isInSession', () => true],
])('a duplicate that arrives %s runs only in the mutant', async (_when, meanwhile, rule, mutant) => {
  const countRuns = async () => {
    const pair = new Pair();
    const { request } = await pair.exchange('x');
    await meanwhile(pair);
    await pair.deliver(request);
    return pair.runs.filter((text) => text === 'x').length;
  };
  expect(await countRuns()).toBe(1);
  vi.spyOn(RequestSessions.prototype, rule).mockImplementation(mutant);
  expect(await countRuns()).toBe(2);
});

test('the duplicate of a refused request runs only in the mutant', async () => {
  const pair = new Pair();
  pair.refuses = true;
  const { request, outcome } = await pair.exchange('x');
  pair.refuses = false;
  await pair.deliver(request);
  expect([outcome, pair.runs]).toEqual(['notRun: refuses', []]);
  vi.spyOn(RequestSessions.prototype, 'isNew').mockImplementation((_, { step }) => step === 'notRun');
  await pair.deliver(request);
  expect(pair.runs).toEqual(['x']);
});

test('a late refusal is taken for that of the next request only in the mutant', async () => {
  const story = async () => {
    const pair = new Pair();
    pair.refuses = true;
    const { response } = await pair.exchange('x');
    pair.refuses = false;
    pair.inFlight.push(...response);
    return [(await pair.exchange('y')).outcome, pair.runs];
  };
  expect(await story()).toEqual(['y', ['y']]);
  vi.spyOn(HostRequests.prototype, 'isResponseTo').mockReturnValue(true);
  expect(await story()).toEqual(['notRun: refuses', ['y']]);
});

test.each([
  ['has restarted', restart('b')],
  ['has not responded for 60000 ms', (pair) => pair.pass(60_000)],
  ['has become unreachable', (pair) => Object.assign(pair, { nowMs: 2_000 }).a.tick()],
  ['had not responded when the caller closed', (pair) => pair.a.close()],
  ['had not responded when the caller aborted', (_pair, aborts) => aborts.abort()],
])('the outcome is unknown if the receiver %s', async (reason, fault) => {
  const [pair, aborts] = [new Pair(), new AbortController()];
  const outcome = pair.send('x', { signal: aborts.signal });
  fault(pair, aborts);
  expect(await outcome).toBe(`unknown: ${reason}`);
});

test('a request is not run without a handler, room in a message, a free slot or a session', async () => {
  const pair = new Pair();
  expect((await pair.exchange('x', { kind: 'later' })).outcome).toMatch(/^notRun: does not know/);
  expect(await pair.send('x'.repeat(1_000_001))).toMatch(/^notRun: cannot be sent 1000001 bytes/);
  for (let slot = 1; slot < SESSION_SLOTS; slot++) void pair.send('');
  expect(await pair.send('x')).toMatch(/^notRun: has 4095 requests/);
  pair.beat({ session: undefined });
  expect(await pair.send('x')).toMatch(/^notRun: takes no requests/);
  expect(pair.inFlight).toHaveLength(SESSION_SLOTS - 1);
  const beyond = encodeSessionMessage({ ...decodeSessionMessage(pair.inFlight[0].frame), slot: SESSION_SLOTS });
  expect(() => pair.b.receive('a', beyond)).toThrow('malformed session message: Slot');
});

test('a request that is known to be running is repeated without its payload', async () => {
  const pair = new Pair();
  pair.gate = new Promise(() => undefined);
  void pair.send('x');
  pair.pass(500);
  await pair.deliver();
  await pair.deliver();
  pair.pass(500);
  expect(pair.inFlight.map(({ frame }) => decodeSessionMessage(frame).payload.length)).toEqual([0]);
});

test('beyond 32 MiB the oldest response is discarded, and its request does not run again', async () => {
  const pair = new Pair();
  const [payload, handler] = [new Uint8Array(1_000_000), vi.fn(() => ({ kind: 'answer', payload }))];
  pair.b.handle('echo', handler);
  const [first] = Array.from({ length: 34 }, () => pair.send('x'));
  const [request] = await pair.deliver();
  pair.inFlight = [request];
  await pair.deliver();
  await pair.deliver();
  expect(await first).toBe('unknown: has responded, but the response was lost');
  expect(handler).toHaveBeenCalledTimes(34);
});

const LARGE = 'x'.repeat(40_000);

test.each([
  ['with the rule', 1],
  ['in the mutant', 2],
])('a request that is given up while it waits for the link does not run: %s, %i run', async (_which, runs) => {
  if (runs === 2) vi.spyOn(SessionOutbox.prototype, 'cancel').mockReturnValue(undefined);
  const [pair, aborts] = [new Pair(), new AbortController()];
  const outcomes = [LARGE, 'queued'].map((text) => pair.send(text, { signal: aborts.signal }));
  aborts.abort();
  while (pair.inFlight.length > 0) await pair.deliver();
  expect((await Promise.all(outcomes)).map((text) => text.split(':')[0])).toEqual(['unknown', 'notRun']);
  expect(pair.runs).toHaveLength(runs);
});

test('full windows open again although requests, responses and probes are lost and reordered', async () => {
  const [pair, rng] = [new Pair(), seededRng(1)];
  const texts = Array.from({ length: 20 }, (_, at) => `${at}${LARGE}`);
  const outcomes = texts.map((text) => pair.send(text));
  for (let round = 0; round < 400; round++) {
    pair.beatBack();
    const arriving = pair.inFlight.splice(0).filter(() => rng.next() < 0.7);
    await pair.deliver(arriving.reverse());
    pair.pass(100);
  }
  expect([await Promise.all(outcomes), pair.runs.length, pair.inFlight]).toEqual([texts, texts.length, []]);
});

test.each([
  ['responses of another kind, as in a backup', 'a', 'b', 1],
  ['large requests in the other direction', 'b', 'a', 128_000],
])('small calls do not wait for %s', async (_what, from, to, requestBytes) => {
  const pair = new Pair();
  pair.beatBack();
  pair.b.handle('call', () => ({ kind: 'answer', payload: new Uint8Array(100) }), { maxWaitMs: 60_000 });
  pair[to].handle('bulk', () => ({ kind: 'answer', payload: new Uint8Array(128_000 - requestBytes) }));
  const done = { bulk: 0, calls: 0 };
  const bulk = { kind: 'bulk', group: 1, payload: new Uint8Array(requestBytes) };
  for (let at = 0; at < 20; at++) void pair[from].send(to, bulk, { timeoutMs: 60_000 }).then(() => done.bulk++);
  await pair.deliver();
  for (let at = 0; at < 100; at++) void pair.send('x', { kind: 'call' }).then(() => done.calls++);
  while (done.bulk < 4) {
    // Slow round trips keep the window at one large message.
    pair.nowMs += 200;
    await pair.deliver();
  }
  expect(done.calls).toBe(100);
});

function requestMegabytes(length) {
  const [pair, payload] = [new Pair(), new Uint8Array(1_000_000)];
  pair.beatBack();
  pair.b.handle('echo', () => ({ kind: 'answer', payload }));
  return { pair, outcomes: Array.from({ length }, () => pair.send('x')) };
}

test("the responses in flight fit into a transport's queue of 8 MiB, however fast the link is", async () => {
  const { pair, outcomes } = requestMegabytes(16);
  while (pair.inFlight.length > 0) {
    expect(pair.inFlight.reduce((sum, { frame }) => sum + frame.length, 0)).toBeLessThan(8 * 1_048_576);
    await pair.deliver();
  }
  for (const { length } of await Promise.all(outcomes)) expect(length).toBe(1_000_000);
});

test('beyond 256 MiB a response is not queued', async () => {
  const { pair } = requestMegabytes(310);
  const requests = (await pair.deliver()).filter(({ frame }) => decodeSessionMessage(frame).kind === 'echo');
  pair.inFlight = requests.slice(268, 270);
  await pair.deliver();
  expect(pair.inFlight.map(({ frame }) => decodeSessionMessage(frame).step)).toEqual(['running', 'unknown']);
});

test('a host that drains waits for a request that was lost on its way, and gets no new one', async () => {
  const [pair, drained] = [new Pair(), vi.fn()];
  const outcome = pair.send('x');
  pair.inFlight = [];
  void pair.b.drain().then(drained);
  await pair.deliver();
  expect(await pair.send('y')).toBe('notRun: is closing');
  await pair.deliver();
  expect(drained).not.toHaveBeenCalled();
  pair.pass(500);
  while (pair.inFlight.length > 0) await pair.deliver();
  expect(await outcome).toBe('x');
  expect(drained).toHaveBeenCalled();
});
