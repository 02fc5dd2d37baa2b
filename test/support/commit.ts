import { execFileSync } from 'node:child_process';

/** The commit of the build, from the environment (GRAFT_COMMIT) or from git; `undefined` if neither knows it. */
export function commitId(): string | undefined {
  const { GRAFT_COMMIT: given } = process.env;
  if (given !== undefined && given !== '') return given;
  try {
    return execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  } catch {
    return undefined;
  }
}
