import { describe, expect, test, vi } from 'vitest';
import { isGone, Subprocess, type SubprocessOptions } from '../../scripts/harness/subprocess.mjs';

const shell = (script: string, options?: SubprocessOptions) => new Subprocess('sh', ['-c', script], options);

describe('output', () => {
  test('is complete when the process has ended, even what a descendant printed after the exit', async () => {
    const script = 'echo one; echo two >&2; (while kill -0 $$ 2>/dev/null; do sleep 0.01; done; echo late) & exit 3';
    await using child = shell(script);
    expect(await child.ended).toBe(3);
    expect([child.stdout, child.stderr]).toEqual(['one\nlate\n', 'two\n']);
    expect(child.output.trim().split('\n').sort()).toEqual(['late', 'one', 'two']);
  });

  test('keeps a character whole that arrives in two chunks', async () => {
    await using child = shell(String.raw`printf 'caf\303'; read _; printf '\251'`, { stdin: 'pipe' });
    await child.prints(/caf/);
    child.writeLine('');
    await child.ended;
    expect(child.stdout).toBe('café');
  });

  test('is not retained when it goes to functions', async () => {
    const [messages, stderr] = [vi.fn(), vi.fn()];
    await using child = shell('echo [1]; echo a >&2; printf b >&2', {
      messages: 'json-lines',
      onMessage: messages,
      stderr,
    });
    expect(await child.nextMessage()).toBeUndefined();
    expect([messages.mock.calls, stderr.mock.calls, child.output]).toEqual([[[[1]]], [['a'], ['b']], '']);
  });

  test.each<[string, SubprocessOptions]>([
    ['characters', {}],
    ['messages', { messages: 'json-lines' }],
  ])('of too many %s kills the process', async (unit, options) => {
    await using child = new Subprocess('yes', ['1'], options);
    await expect(child.ended).rejects.toThrow(new RegExp(`more than \\d+ ${unit}`));
    expect(child.status).toBe('SIGKILL');
  });
});

describe('a wait', () => {
  test('finds the last words of a process', async () => {
    await using child = shell('echo port 17');
    expect((await child.prints(/port (\d+)/))[1]).toBe('17');
  });

  test('fails with the output when the process ends', async () => {
    await using child = shell('echo broken >&2; exit 2');
    await expect(child.prints(/ready/)).rejects.toThrow('ended with 2 before /ready/. It printed:\nbroken');
  });

  test('fails at the timeout', async () => {
    await using child = shell('exec sleep 600', { timeoutMs: 1 });
    await expect(child.prints(/ready/)).rejects.toThrow('timed out after 1 ms waiting for /ready/');
  });

  test('of any kind fails if the program does not exist', async () => {
    await using child = new Subprocess('/nonexistent/program', [], { messages: 'json-lines' });
    const waits = [child.prints(/ready/), child.ask(1), child.end()];
    await Promise.all(waits.map((wait) => expect(wait).rejects.toMatchObject({ code: 'ENOENT' })));
  });
});

describe('messages', () => {
  test.each([
    ['JSON lines', () => new Subprocess('cat', [], { messages: 'json-lines' })],
    ['IPC', () => Subprocess.fork(['-e', 'process.on("message", (message) => process.send(message))'])],
  ])('over %s answer concurrent requests in order, until the process ends', async (_name, start) => {
    await using child = start();
    const requests = [{ text: 'two\nlines' }, false, 0, null];
    expect(await Promise.all(requests.map((request) => child.ask(request)))).toEqual(requests);
    child.signal('SIGKILL');
    await expect(child.ask('during')).rejects.toThrow('ended with SIGKILL before the response to "during"');
    await expect(child.ask('after')).rejects.toThrow('ended with SIGKILL');
  });

  test('can be read after the end, and a line that is no JSON fails its reader', async () => {
    await using child = shell('echo 1; echo oops', { messages: 'json-lines' });
    await child.ended;
    expect(await child.nextMessage()).toBe(1);
    await expect(child.nextMessage()).rejects.toThrow(SyntaxError);
    expect(await child.nextMessage()).toBeUndefined();
  });
});

describe('a process ends', () => {
  test('by its stop signal, even while it is paused', async () => {
    await using child = shell('trap "exit 7" TERM; echo up; while :; do sleep 0.01; done', { stopSignal: 'SIGTERM' });
    await child.prints(/up/);
    child.signal('SIGSTOP');
    expect([child.hasEnded, isGone(child.pid)]).toEqual([false, false]);
    await child.stop();
    expect([child.status, isGone(child.pid)]).toEqual([7, true]);
  });

  // In these two, a surviving `sleep` would keep the pipe open, and `ended` would not resolve.
  test('together with its group', async () => {
    await using child = shell('sleep 600 & exit 4', { group: true });
    expect(await child.ended).toBe(4);
  });

  test('when its parent crashes', async () => {
    const program = `
      const { Subprocess } = await import(process.argv[1]);
      new Subprocess('sleep', ['600'], { stdout: 'inherit' });
      throw new Error('on purpose');`;
    const harness = new URL('../../scripts/harness/subprocess.mjs', import.meta.url).href;
    await using parent = new Subprocess(process.execPath, ['--input-type=module', '-e', program, harness]);
    expect(await parent.ended).toBe(1);
    expect(parent.stderr).toContain('Error: on purpose');
  });
});
