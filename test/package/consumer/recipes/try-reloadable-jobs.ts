// Acts as a server with hot reloading: it evaluates edited copies of the recipe, and exits at once on SIGTERM.
import { readFileSync, writeFileSync } from 'node:fs';
import { until } from './three-nodes.js';

const source = readFileSync(new URL('reloadable-jobs.js', import.meta.url), 'utf8');
const print = console.log;
const events: string[] = [];
console.log = (line: string) => void events.push(line);
console.info = () => {};
console.debug = () => {};

/** Each version's job runs until it is told to stop, and then needs some time to finish. */
async function evaluate(version: string): Promise<typeof import('./reloadable-jobs.js')> {
  const job = `
    console.log('${version} starts');
    await new Promise((resolve) => signal.addEventListener('abort', () => setTimeout(resolve, 100)));
    console.log('${version} ends');`;
  const file = new URL(`jobs-${version}.js`, import.meta.url);
  writeFileSync(file, source.replace('{ term }', '{ signal }').replace(/console\.log\(`report.*/, job));
  return await import(file.href);
}

process.on('SIGTERM', () => {
  print(events.join(', '));
  process.exit();
});

await evaluate('built');
print(`an import starts the jobs: ${globalThis.runningJobs !== undefined}`);
const old = await evaluate('old');
// The second call replaces a pool that is still joining.
old.startJobs();
old.startJobs();
old.stopJobsBeforeExit();
await until(() => events.includes('old starts'));
await evaluate('new');
await until(() => events.includes('new starts'));
process.kill(process.pid, 'SIGTERM');
