// One signal, as a service has it for its end, may be given to any number of calls. Node warns when eleven listen to it.
import { expect, onTestFinished, test } from 'vitest';
import { pause, untilAborted } from '../../src/runtime/timeouts.ts';

test('thirty waits on one signal end with it, and Node warns of nothing', async () => {
  const warnings: string[] = [];
  const hear = ({ name }: Error): unknown => warnings.push(name);
  process.on('warning', hear);
  onTestFinished(() => void process.off('warning', hear));
  const end = new AbortController();
  const waits = Array.from({ length: 30 }, () => [
    pause(60_000, end.signal),
    untilAborted(new Promise(() => undefined), end.signal).catch((reason: unknown) => reason),
  ]).flat();
  // Warnings come in the next turn of the event loop.
  await new Promise(setImmediate);
  end.abort('over');
  expect(new Set(await Promise.all(waits))).toEqual(new Set([undefined, 'over']));
  expect(warnings).toEqual([]);
});
