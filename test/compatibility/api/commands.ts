import type { ConsumerProject } from '../consumer-project.js';
import { captures, type Surface } from './surface.js';

/** A line such as `  -c, --cluster NAME  the cluster's name`. The description may start on the next line. */
const FLAG_LINE = /^ {2}(?:(-\w), | {4})(--[a-z-]+)( \S+)?(?: {2}|$)/gm;

/** Tells whether a subject of the surface belongs to a variant, such as `graft run --pool` or `graft voters remove`. */
export function isOfVariant(subject: string): boolean {
  return /^(command|route) graft [a-z-]+ (--pool|[a-z])/.test(subject);
}

/**
 * Reads the flags, environment variables and exit codes of every command from its `--help`.
 * @param hints text that names the variants to try.
 */
export async function readCommands(project: ConsumerProject, hints: string): Promise<Surface> {
  // The longest name, force-new-cluster, is followed by a single space.
  const commands = captures(await project.outputOf('graft', ['--help']), /^ {2}([a-z-]+) /gm);
  const variant = new RegExp(`(?:\`|^command )graft ((?:${commands.join('|')}) (?:--pool|[a-z][a-z-]*))[ \`,]`, 'gm');
  const surface = new Map<string, string[]>();

  for (const command of [...commands, ...captures(hints, variant)].sort()) {
    const { stdout: help } = await project.start('graft', [...command.split(' '), '--help']).ended;
    // For a variant that does not exist, graft prints the help of the plain command.
    if (!`${/^Usage: .*/m.exec(help)?.[0]} `.replace(/[[\]]/g, '').startsWith(`Usage: graft ${command} `)) continue;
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
