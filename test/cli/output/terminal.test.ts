// Colours and live screens are only for terminals. Everywhere else there are plain lines.
import { Writable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { Output } from '../../../src/cli/output/output.ts';
import { Terminal } from '../../../src/cli/output/terminal.ts';

class Captured extends Writable {
  text = '';
  readonly isTTY: boolean;

  constructor(isTTY: boolean) {
    super();
    this.isTTY = isTTY;
  }
  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString();
    done();
  }
}

function terminal(
  isTTY: boolean,
  options: { readonly env?: object; readonly json?: boolean; readonly noColor?: boolean } = {},
) {
  const [out, error] = [new Captured(isTTY), new Captured(isTTY)];
  const { env = {}, json = false, noColor = false } = options;
  return {
    out,
    error,
    terminal: new Terminal({ out: new Output(out), error: new Output(error), env: { ...env }, json, noColor }),
  };
}

describe('a terminal', () => {
  test('has colours, and a screen that can be painted again', () => {
    const { out, terminal: it } = terminal(true);
    expect(it.paint('red', 'no')).toBe('\u001b[31mno\u001b[0m');
    it.enterScreen();
    it.repaint(['one']);
    it.leaveScreen();
    expect(out.text).toBe('\u001b[?1049h\u001b[?25l\u001b[H\u001b[Jone\n\u001b[?25h\u001b[?1049l');
  });

  test.each([
    ['that is none', terminal(false)],
    ['of somebody who set NO_COLOR', terminal(true, { env: { NO_COLOR: '1' } })],
    ['of somebody who said --no-color', terminal(true, { noColor: true })],
    ['that is dumb', terminal(true, { env: { TERM: 'dumb' } })],
    ['where JSON is wanted', terminal(true, { json: true })],
  ])('%s has no colours', (_, { terminal: it }) => {
    expect(it.paint('red', 'no')).toBe('no');
  });

  test.each([
    ['that is none', terminal(false)],
    ['that is dumb', terminal(true, { env: { TERM: 'dumb' } })],
    ['where JSON is wanted', terminal(true, { json: true })],
  ])('%s has no screen', (_, { out, terminal: it }) => {
    it.enterScreen();
    it.repaint(['one']);
    it.leaveScreen();
    expect(out.text).toBe('');
  });

  test('with an empty NO_COLOR has colours, as no-color.org says', () => {
    expect(terminal(true, { env: { NO_COLOR: '' } }).terminal.paint('red', 'no')).toContain('\u001b');
  });

  test('prints a result as one line of JSON with --json', () => {
    const { out, terminal: it } = terminal(false, { json: true });
    it.result({ a: 1 }, ['a is 1']);
    expect(out.text).toBe('{"a":1}\n');
  });

  test('keeps results and notes apart', () => {
    const { out, error, terminal: it } = terminal(false);
    it.line('result');
    it.result({ a: 1 }, ['a is 1']);
    it.note('note');
    expect([out.text, error.text]).toEqual(['result\na is 1\n', 'note\n']);
  });

  test('drops notes when 64 KiB of them are unread, and never a result', () => {
    const [out, error] = [new Stopped(), new Stopped()];
    const it = new Terminal({ out: new Output(out), error: new Output(error), env: {}, json: false, noColor: true });
    const line = 'x'.repeat(1_023);
    for (let count = 0; count < 1_000; count += 1) {
      it.note(line);
      it.line(line);
    }
    expect([error.writableLength, out.writableLength]).toEqual([65_536, 1_024_000]);
  });
});

/** A stream that takes data and never finishes writing it. */
class Stopped extends Writable {
  override _write(): void {}
}
