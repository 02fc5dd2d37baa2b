import { CANARIES } from './canaries.js';
import type { Target } from './target.js';

/** Everything that takes bytes from strangers. Each is loaded on demand, since together they import most of the library. */
const TARGETS: ReadonlyMap<string, () => Promise<Target>> = new Map([
  ['codec', async () => (await import('./codec-target.js')).codecTarget],
  ['log', async () => (await import('./log-target.js')).logTarget],
  ['pool', async () => (await import('./pool-target.js')).poolTarget],
  ['http', async () => (await import('./http-target.js')).httpTarget],
  ['replica', async () => (await import('./replica-target.js')).replicaTarget],
  ['bundle', async () => (await import('./bundle-target.js')).bundleTarget],
  ['requests', async () => (await import('./requests-target.js')).requestsTarget],
  ['kv', async () => (await import('./kv-target.js')).kvTarget],
  ['subjects', async () => (await import('./subjects-target.js')).subjectsTarget],
]);

export const TARGET_NAMES: readonly string[] = [...TARGETS.keys()];

/** The target, or the canary, called `name`. */
export async function targetNamed(name: string): Promise<Target> {
  const found = CANARIES.find((canary) => canary.name === name) ?? (await TARGETS.get(name)?.());
  if (found !== undefined) return found;
  throw new Error(`there is no target ${name}: choose from ${TARGET_NAMES.join(', ')}`);
}
