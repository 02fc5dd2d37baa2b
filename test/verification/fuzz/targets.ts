import { CANARIES } from './canaries.ts';
import type { Target } from './target.ts';

/** Everything that takes bytes from strangers. Each is loaded on demand, since together they import most of the library. */
const TARGETS: ReadonlyMap<string, () => Promise<Target>> = new Map([
  ['codec', async () => (await import('./codec-target.ts')).codecTarget],
  ['log', async () => (await import('./log-target.ts')).logTarget],
  ['pool', async () => (await import('./pool-target.ts')).poolTarget],
  ['http', async () => (await import('./http-target.ts')).httpTarget],
  ['replica', async () => (await import('./replica-target.ts')).replicaTarget],
  ['bundle', async () => (await import('./bundle-target.ts')).bundleTarget],
  ['requests', async () => (await import('./requests-target.ts')).requestsTarget],
  ['kv', async () => (await import('./kv-target.ts')).kvTarget],
  ['subjects', async () => (await import('./subjects-target.ts')).subjectsTarget],
]);

export const TARGET_NAMES: readonly string[] = [...TARGETS.keys()];

/** The target, or the canary, called `name`. */
export async function targetNamed(name: string): Promise<Target> {
  const found = CANARIES.find((canary) => canary.name === name) ?? (await TARGETS.get(name)?.());
  if (found !== undefined) return found;
  throw new Error(`there is no target ${name}: choose from ${TARGET_NAMES.join(', ')}`);
}
