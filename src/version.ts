/** The version of this package, as nodes tell it; a test holds it equal to package.json. */
export const VERSION = '4.0.0';

/**
 * Describes a process that is too old to run beside this release, if it is. The text leaves out its version, since
 * several releases report 0.1.0.
 */
export function tooOldText(id: string, version: string): string | undefined {
  if (!/^[0-2]\./.test(version)) return undefined;
  return `${id} runs a release older than 3.0: upgrade all nodes to 3.0 before you upgrade any further`;
}
