// graft run: the environment of its program, and the ways in which it ends (docs/reference/cli.md).
import { describe, expect, test, vi } from 'vitest';
import { REPEATED_SIGNALS } from '../../support/repeated-signals.ts';
import { GraftProcess, graft } from '../graft-process.ts';
import { RunStage } from './run-stage.ts';

const stage = new RunStage();

describe('graft run', () => {
  test('gives its program the term, the node and the cluster, and its own output streams', async () => {
    const script = 'echo "$GRAFT_TERM $GRAFT_NODE_ID $GRAFT_CLUSTER"; echo oops >&2; sleep 60';
    await using node = await GraftProcess.start(stage.run(script, { cluster: 'given', args: ['--first-term', '1'] }));
    await node.says(/^1 a given$/m);
    await node.says(/^oops$/m);
    expect(node.stdout).toBe('1 a given\n');
    await node.says(/^graft a \S+ {2}this node leads term 1: the program is started, pid \d+$/m);
    expect(await node.end('SIGTERM')).toBe(0);
  });

  test('on SIGTERM lets its program end, and only then hands over to another node; code 0', async () => {
    const script =
      'trap "echo tidying; sleep 0.3; echo tidied $GRAFT_NODE_ID; exit 0" TERM; echo up; while :; do sleep 0.05; done';
    const options = { cluster: 'planned', voters: 'a,b' };
    await using a = await GraftProcess.start(
      stage.run(script, { ...options, id: 'a', args: ['--json', '--priority', '2'] }),
    );
    await using b = await GraftProcess.start(stage.run(script, { ...options, id: 'b', args: ['--json'] }));
    const leads = /"what":"started"/;
    await vi.waitUntil(() => leads.test(a.stderr) || leads.test(b.stderr), 30_000);
    const [first, second] = leads.test(a.stderr) ? [a, b] : [b, a];
    // Waits until the other node has answered a heartbeat. Before that, nobody could take over.
    await second.says(/"what":"leader","leader":"\w"/);
    await first.says(/^up$/m);
    first.signal('SIGTERM');
    await second.says(leads);
    expect(await first.end()).toBe(0);
    expect(first.stdout).toMatch(/^up\ntidying\ntidied \w\n$/);
    const at = (text: string, what: string): number => {
      const line = text.split('\n').find((each) => each.includes(`"what":"${what}"`)) ?? '{}';
      return Date.parse(JSON.parse(line).at);
    };
    expect(at(first.stderr, 'ended')).toBeLessThanOrEqual(at(second.stderr, 'started'));
  });

  test('lets its program end when one Ctrl-C arrives twice, as under npm', async () => {
    const script = 'trap "sleep 0.3; echo tidied; exit 0" TERM; echo up; while :; do sleep 0.05; done';
    await using node = await GraftProcess.start(stage.run(script, { cluster: 'repeated' }), { env: REPEATED_SIGNALS });
    await node.says(/^up$/m);
    expect([await node.end('SIGINT'), node.stdout]).toEqual([0, 'up\ntidied\n']);
  });

  test('with --on-exit exit ends with the exit code of its program, or with its signal', async () => {
    const args = ['--on-exit', 'exit'];
    expect((await graft(stage.run('exit 7', { cluster: 'ends', args }))).code).toBe(7);
    expect((await graft(stage.run('kill -SEGV $$', { cluster: 'dies', args }))).code).toBe(139);
  });

  test('has code 7 if its log is in use, and 2 if its timings contradict each other', async () => {
    const args = stage.run('sleep 60', { cluster: 'owned' });
    await using first = await GraftProcess.start(args);
    await first.says(/has joined/);
    expect(await graft(args)).toMatchObject({ code: 7, stderr: expect.stringContaining('is in use by process') });
    const wrong = stage.run('true', { cluster: 'wrong', args: ['--heartbeat-interval', '1s'] });
    expect((await graft(wrong)).code).toBe(2);
  });

  test('with an unknown --on-exit ends with code 2, so that no node leads without a program', async () => {
    const args = stage.run('sleep 60', { cluster: 'unhandled', args: ['--on-exit', 'again'] });
    await using node = await GraftProcess.start(args);
    await node.says(/--on-exit is "again"/);
    await vi.waitUntil(() => node.hasEnded, 10_000);
    expect(await node.end()).toBe(2);
    expect(node.stderr).not.toContain('has joined');
  });
});
