#!/usr/bin/env node
import { endProcess } from './exit.js';
import { errorStream, Output } from './output/output.js';
import { runProgram } from './program.js';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

const exitCode = await runProgram({
  args: process.argv.slice(2),
  env: process.env,
  out: new Output(process.stdout),
  error: new Output(errorStream()),
  onExitRequest(callback) {
    for (const signal of SIGNALS) process.on(signal, callback);
    return () => {
      for (const signal of SIGNALS) process.off(signal, callback);
    };
  },
});
await endProcess(exitCode);
