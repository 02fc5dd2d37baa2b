#!/usr/bin/env node
import { pause } from '../runtime/timeouts.ts';
import { endProcess } from './exit.ts';
import { errorStream, Output } from './output/output.ts';
import { runProgram } from './program.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** One Ctrl-C can arrive twice: the terminal signals the whole process group, and npm or pnpm forwards its own copy. */
const REPETITION_MS = 500;

function onSignal(listener: () => void): () => void {
  for (const signal of SIGNALS) process.on(signal, listener);
  return () => {
    for (const signal of SIGNALS) process.off(signal, listener);
  };
}

const exitCode = await runProgram({
  args: process.argv.slice(2),
  env: process.env,
  out: new Output(process.stdout),
  error: new Output(errorStream()),
  onExitRequest(callback) {
    let isRepetition = false;
    return onSignal(() => {
      if (isRepetition) return;
      isRepetition = true;
      // Without a listener, the repetition would kill a process whose command has ended, before its output is written.
      const stopIgnoring = onSignal(() => undefined);
      void pause(REPETITION_MS).then(() => {
        isRepetition = false;
        stopIgnoring();
      });
      callback();
    });
  },
});
await endProcess(exitCode);
