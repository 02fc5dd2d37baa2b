import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** File systems allow 255 bytes for a name, and all benchmarks together need more. */
const MAX_LABEL_LENGTH = 80;

/**
 * The files of a run without `--json`. The suite takes hours and is run in parts, so each run has a file of its own.
 * The other one, latest.json, is what `npm run pictures` reads by default.
 * @param {string} folder
 * @param {readonly string[]} names the benchmarks and cases that were asked for.
 * @returns {string[]}
 */
export function defaultFiles(folder, names, now = new Date()) {
  const time = now.toISOString().replace(/[-:.]/g, '');
  const label =
    names
      .join('_')
      .replace(/[^\w-]/g, '')
      .slice(0, MAX_LABEL_LENGTH) || 'all';
  return [join(folder, 'runs', `${time}-${label}.json`), join(folder, 'latest.json')];
}

/**
 * @param {readonly string[]} files
 * @param {object} run
 */
export function saveRun(files, run) {
  for (const file of files) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${JSON.stringify(run, null, 2)}\n`);
  }
}
