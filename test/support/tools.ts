import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Set by .ci/run, where a test must not fall back to a weaker check because a tool is missing. */
export const requiresTools = (): boolean => process.env['GRAFT_REQUIRE_TOOLS'] === '1';

/**
 * Whether all `programs` are on the PATH.
 * @throws Error instead of returning false, if tools are required.
 */
export async function isInstalled(...programs: readonly string[]): Promise<boolean> {
  const lookups = await Promise.allSettled(
    programs.map((program) => promisify(execFile)('sh', ['-c', 'command -v "$1"', 'sh', program])),
  );
  const missing = programs.filter((_, index) => lookups[index]?.status === 'rejected');
  if (missing.length > 0 && requiresTools()) {
    throw new Error(
      `GRAFT_REQUIRE_TOOLS is set, and the PATH lacks ${missing.join(', ')}: see scripts/install/ensure-tools.mjs`,
    );
  }
  return missing.length === 0;
}
