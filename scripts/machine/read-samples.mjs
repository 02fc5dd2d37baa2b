// `node read-samples.mjs FOLDER` runs `graft log` on every log and vote file in a folder of unpacked samples, and
// `graft snapshot verify` on every backup. It does so in one process, since each start takes seconds under emulation.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Output } from '../../src/cli/output/output.ts';
import { runProgram } from '../../src/cli/program.ts';

const [folder] = process.argv.slice(2);
const files = readdirSync(folder, { recursive: true })
  .map((path) => join(folder, path))
  .sort();
const directories = new Set(files.filter((file) => file.endsWith('.log')).map((file) => dirname(file)));
const voteFiles = files.filter((file) => file.endsWith('.json') && readFileSync(file, 'utf8').includes('"SHA"'));
const backups = files.filter((file) => file.endsWith('.snapshot') && !directories.has(dirname(file)));
const commands = [
  ...[...directories, ...voteFiles].map((path) => ['log', path]),
  ...backups.map((path) => ['snapshot', 'verify', path]),
];

const out = new Output(process.stdout);
for (const args of commands) {
  const code = await runProgram({ args: [...args, '--json'], env: {}, out, error: out, onExitRequest: () => () => {} });
  console.log(`exit code ${code} of ${args.join(' ')}`);
}
