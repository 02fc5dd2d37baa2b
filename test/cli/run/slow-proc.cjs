// Preloaded into a guard. Adds 100,000 processes to /proc, and reading each takes a millisecond while the file
// SLOW_PROC_FILE exists.
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');

const { existsSync, readdirSync, readFileSync } = fs;
const FIRST_PID = 10_000_000;
const pids = Array.from({ length: 100_000 }, (_, index) => String(FIRST_PID + index));
const cell = new Int32Array(new SharedArrayBuffer(4));
let isSlow = true;

fs.readdirSync = (path, ...rest) => readdirSync(path, ...rest).concat(path === '/proc' && isSlow ? pids : []);
fs.readFileSync = (path, ...rest) => {
  if (!/^\/proc\/\d{8}\/stat$/.test(path)) return readFileSync(path, ...rest);
  isSlow &&= existsSync(process.env.SLOW_PROC_FILE);
  if (isSlow) Atomics.wait(cell, 0, 0, 1);
  return '0 (other) S 1 1 1';
};
syncBuiltinESMExports();
