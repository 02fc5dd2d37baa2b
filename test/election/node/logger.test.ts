/** The `logger` option, with the real pino, the real console, and broken loggers. */
import { Console } from 'node:console';
import { Writable } from 'node:stream';
import { inspect } from 'node:util';
import { pino } from 'pino';
import { describe, expect, test, vi } from 'vitest';
import type { LoggerLike } from '../../../src/runtime/logger.ts';
import { every, MemoryStore } from '../../schedule/stage.ts';
import { processWarnings, Sim } from './sim.ts';

/** A stream that collects the text written to it. */
function sink(): { readonly stream: Writable; text(): string } {
  let text = '';
  const stream = new Writable({
    write(chunk, _encoding, done) {
      text += String(chunk);
      done();
    },
  });
  return { stream, text: () => text };
}

/** Runs a single voter, which is elected, receives a malformed message, and closes. */
async function runVoter(logger: LoggerLike | undefined): Promise<Sim> {
  const sim = new Sim(['a']);
  const { node } = await sim.start('a', { logger, handler: {} });
  await sim.clock.advanceUntil(() => node.isLeader(), 5000);
  sim.inject('a', Uint8Array.of(0xff));
  await sim.clock.advance(10);
  await sim.run(node.close());
  return sim;
}

describe('with pino', () => {
  test('pino gets the text as `msg`, the error as `err`, and the rest as fields', async () => {
    const { stream, text } = sink();
    await runVoter(pino({ level: 'debug' }, stream));
    const lines: readonly Record<string, unknown>[] = text()
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(lines.map(({ msg }) => msg)).toEqual([
      'graft test/a: FOLLOWER -> PRE_CANDIDATE in term 0 (electionTimeout)',
      'graft test/a: PRE_CANDIDATE -> CANDIDATE in term 1 (won)',
      'graft test/a: CANDIDATE -> LEADER in term 1 (won)',
      'graft test/a: a leads in term 1',
      expect.stringMatching(/^graft test\/a: MALFORMED_MESSAGE: /),
      'graft test/a: LEADER -> FOLLOWER in term 1 (steppedDown)',
      'graft test/a: no leader is known in term 1',
      'graft test/a: FOLLOWER -> CLOSED in term 1 (closed)',
    ]);
    for (const line of lines) expect(line).toMatchObject({ cluster: 'test', id: 'a' });
    expect(lines[2]).toMatchObject({ level: 30, from: 'CANDIDATE', to: 'LEADER', term: 1, reason: 'won' });
    expect(lines[4]).toMatchObject({
      level: 40,
      code: 'MALFORMED_MESSAGE',
      err: { type: 'GraftError', code: 'MALFORMED_MESSAGE', stack: expect.any(String) },
    });
  });

  test('pino at level info omits the steps of a campaign', async () => {
    const { stream, text } = sink();
    await runVoter(pino(stream));
    expect(text()).toContain('CANDIDATE -> LEADER');
    expect(text()).not.toContain('PRE_CANDIDATE');
  });
});

describe('with console', () => {
  test('a console gets each message as one line', async () => {
    const [out, err] = [sink(), sink()];
    await runVoter(new Console({ stdout: out.stream, stderr: err.stream }));
    const lines = `${out.text()}${err.text()}`.trimEnd().split('\n');
    expect(lines).toHaveLength(8);
    for (const line of lines) expect(line).toMatch(/^graft test\/a: /);
    expect(err.text()).toMatch(/^graft test\/a: MALFORMED_MESSAGE: /);
  });

  test('the global console works as a logger', async () => {
    const [info] = (['info', 'warn', 'debug'] as const).map((level) =>
      vi.spyOn(console, level).mockImplementation(() => undefined),
    );
    await runVoter(console);
    expect(info).toHaveBeenCalledWith('graft test/a: CANDIDATE -> LEADER in term 1 (won)');
    vi.restoreAllMocks();
  });

  test("an error thrown by the user's code is logged with its stack trace", async () => {
    const [out, err] = [sink(), sink()];
    const sim = new Sim(['a']);
    const { node } = await sim.start('a', { logger: new Console({ stdout: out.stream, stderr: err.stream }) });
    node.on('elected', () => {
      throw new Error('no queue');
    });
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    expect(err.text()).toMatch(
      /^graft test\/a: HANDLER_FAILED: a listener of 'elected' failed: no queue\nError: no queue\n {4}at .*logger\.test/,
    );
  });
});

test('a logger with log() in place of info(), as in NestJS, gets the messages without fields', async () => {
  const logger = {
    lines: [],
    debug() {},
    log(...parts) {
      this.lines.push(['log', ...parts]);
    },
    warn(...parts) {
      this.lines.push(['warn', ...parts]);
    },
    error() {},
  };
  await runVoter(logger);
  expect(logger.lines.slice(0, 3)).toEqual([
    ['log', 'graft test/a: CANDIDATE -> LEADER in term 1 (won)'],
    ['log', 'graft test/a: a leads in term 1'],
    ['warn', expect.stringMatching(/^graft test\/a: MALFORMED_MESSAGE: /)],
  ]);
});

describe('what is logged', () => {
  test.each([
    ['pino', (stream) => pino(stream)],
    ['console', (stream) => new Console(stream)],
    [
      'a logger that inspects its fields',
      (stream) => {
        const write = (...parts) => stream.write(inspect(parts, { depth: 9, maxStringLength: null }));
        return { debug: write, info: write, warn: write, error: write };
      },
    ],
  ])(
    "%s gets the causes of a job's error redacted and truncated, and the job's record stores none",
    async (_, loggerOf) => {
      const { stream, text } = sink();
      const [sim, store, errors] = [new Sim(['a']), new MemoryStore(), []];
      const { node } = await sim.start('a', { logger: loggerOf(stream) });
      const cause = new Error(`refused ${'x'.repeat(100_000)}`, {
        cause: new AggregateError([new Error('db://a:hunter2/@b')], '', { cause: () => new Error('/?key=hunter2') }),
      });
      const thrown = new Error('https://rates.example/?key=hunter2', { cause });
      node.on('asyncError', (error) => errors.push(error));
      void node.schedule('rates', every(5), () => Promise.reject(thrown), { store });
      await sim.clock.advanceUntil(() => errors.length > 0 && store.record?.error !== undefined, 20_000);
      expect(text()).toContain('https://rates.example/?key=***: refused');
      expect(store.record.error).toBe('...');
      for (const shown of [text(), store.text]) {
        expect(shown).not.toContain('hunter2');
        expect(shown.length).toBeLessThan(30_000);
      }
      expect(text()).toMatch(/at .*logger\.test/);
      expect(errors[0].cause).toBe(thrown);
    },
  );

  test('an involuntary loss of leadership is logged as a warning', async () => {
    const { stream, text } = sink();
    const sim = new Sim();
    const { leader } = await sim.elect(() => ({ logger: pino(stream) }));
    sim.network.isolate(leader.node.id);
    await sim.clock.advance(1000);
    const lines = text().trim().split('\n');
    const loss = lines.find((line) => line.includes('LEADER -> FOLLOWER'));
    expect(JSON.parse(loss ?? '{}')).toMatchObject({ level: 40, id: leader.node.id, reason: 'leaseExpired' });
  });

  test('an error becomes a process warning only if there is no logger', async () => {
    const warnings = processWarnings();
    const { stream, text } = sink();
    await runVoter(pino(stream));
    await new Promise(setImmediate);
    expect(text()).toContain('MALFORMED_MESSAGE');
    expect(warnings).toEqual([]);
    await runVoter(undefined);
    await new Promise(setImmediate);
    expect(warnings.map(({ code }) => code)).toEqual(['MALFORMED_MESSAGE']);
  });
});

describe('a broken logger', () => {
  const broken = {
    debug() {},
    info() {
      throw new Error('disk full');
    },
    warn() {},
    error() {
      throw new Error('disk full');
    },
  };

  test('a logger that throws is reported once, and does not prevent an election', async () => {
    const sim = new Sim();
    const { leader } = await sim.elect(() => ({ logger: broken }));
    expect(leader.node.isLeader()).toBe(true);
    expect(leader.told.codes).toEqual(['HANDLER_FAILED']);
    expect(leader.told.errors[0]?.message).toBe('logger failed: disk full');
  });

  test.each([
    ['null', null],
    ['a function', console.log],
    ['missing both info() and log()', { debug() {}, warn() {}, error() {} }],
    ['missing warn()', { debug() {}, info() {}, error() {} }],
  ])('start() rejects a logger that is %s', async (_what, logger) => {
    const sim = new Sim(['a']);
    const options = { ...sim.options('a'), logger };
    const { Node } = await import('../../../src/election/node/node.ts');
    await expect(Reflect.apply(Node.start, Node, [options])).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringContaining('give console, or pino'),
    });
  });
});
