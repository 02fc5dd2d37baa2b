import type { ConsumerProject } from '../consumer-project.ts';
import { captures, type Surface } from './surface.ts';

/** A line such as `  -c, --cluster NAME  the cluster's name`. The description may start on the next line. */
const FLAG_LINE = /^ {2}(?:(-\w), | {4})(--[a-z-]+)( \S+)?(?: {2}|$)/gm;

/**
 * Reads the flags, environment variables and exit codes of every command from its `--help`.
 * @param hints text that names the variants to try.
 */
export async function readCommands(project: ConsumerProject, hints: string): Promise<Surface> {
  const overview = await project.outputOf('graft', ['--help']);
  // The longest name, force-new-cluster, is followed by a single space.
  const commands = captures(overview, /^ {2}([a-z-]+) /gm);
  const variant = new RegExp(`(?:\`|^command )graft ((?:${commands.join('|')}) (?:--pool|[a-z][a-z-]*))[ \`,]`, 'gm');
  const withPool = captures(/^.* with --pool:/m.exec(overview)?.[0] ?? '', /([a-z-]+)/g);
  const poolForms = commands.filter((name) => withPool.includes(name)).map((name) => `${name} --pool`);
  const variants = new Set([...captures(hints, variant), ...poolForms]);
  const surface = new Map([['command graft, flags', ['--help', ...captures(overview, /\bgraft (--[a-z-]+)/g)]]]);

  for (const command of [...commands, ...variants].sort()) {
    const { stdout: help } = await project.start('graft', [...command.split(' '), '--help']).ended;
    // A placeholder may precede the flag, as in `graft trigger SCHEDULE --pool NAME`.
    const usage = `${/^Usage: .*/m.exec(help)?.[0]} `.replace(/[[\]]| [A-Z]+(?= --pool)/g, '');
    // For a variant that does not exist, graft prints the help of the plain command.
    if (!usage.startsWith(`Usage: graft ${command} `)) continue;
    const flags = [...help.matchAll(FLAG_LINE)].flatMap(([, short, long, value]) =>
      [short, long].flatMap((flag) => (flag === undefined ? [] : `${flag}${value === undefined ? '' : '='}`)),
    );
    const exitCodes = captures(help.slice(help.indexOf('\nExit codes:')), /^ +(\d+) {2}/gm);
    surface.set(`command graft ${command}, flags`, flags);
    surface.set(`command graft ${command}, variables`, captures(help, /\[\$(\w+)\]/g));
    surface.set(`command graft ${command}, exit codes`, exitCodes);
  }
  return surface;
}
