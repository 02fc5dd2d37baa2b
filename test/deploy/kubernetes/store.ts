import { freePort } from '../../../scripts/harness/ports.mjs';
import { graftInit } from '../../docs/graft-init.ts';
import type { UserProject } from '../../docs/user-project.ts';
import { only, podOf, readManifests } from './manifests.ts';
import { Pod } from './pods.ts';

const { container } = podOf(only('StatefulSet', await readManifests('store.yaml')));

/** Starts a pod of store.yaml, by default with the manifest's own program, and runs `graft init` in it if it is a founder. */
export async function startStorePod(
  image: UserProject,
  ordinal: number,
  changes: Readonly<Record<string, string>>,
  program = container.command[1],
): Promise<Pod> {
  const environment = { ...changes, PORT: String(await freePort()) };
  const pod = new Pod(`store-${ordinal}`, { ...container, command: ['node', program] }, image, environment);
  pod.start();
  await pod.untilPasses('startupProbe').catch(async (error) => {
    await pod[Symbol.asyncDispose]();
    throw error;
  });
  if (pod.environment['VOTERS']?.split(',').includes(`store-${ordinal}`))
    await graftInit(pod.environment['DATA_DIR'], 'log');
  return pod;
}

/** Increments the counter once the pod is ready, and returns the response's body. */
export async function visit(pod: Pod): Promise<string> {
  await pod.untilPasses('readinessProbe');
  return await (await pod.fetch('/visits', { method: 'POST' })).text();
}
