/** deploy/kubernetes/kv.yaml: valid by Kubernetes' own schemas, and run as it says. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StatefulSet } from 'kubernetes-models/apps/v1';
import { PodDisruptionBudget } from 'kubernetes-models/policy/v1';
import { Service } from 'kubernetes-models/v1';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { graftHere } from '../../cli/graft-here.ts';
import { GraftProcess, NEEDS_INIT } from '../../cli/graft-process.ts';
import { graftInit } from '../../docs/graft-init.ts';
import { PATIENT_FLAGS } from '../../docs/patient-timings.ts';
import { documentedDiskBytes } from '../../support/disk-formula.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

const read = (path: string) => readFile(new URL(`../../../deploy/${path}`, import.meta.url), 'utf8');
const [clients, peers, set, budget] = parseAllDocuments(await read('kubernetes/kv.yaml')).map((each) => each.toJS());
const container = set.spec.template.spec.containers[0];
const args: readonly string[] = container.args;
const LIMIT = { timeout: 60_000, interval: 250 };

test('the manifests are valid, speak of the same pods and ports, and run graft kv', async () => {
  for (const model of [
    new Service(clients),
    new Service(peers),
    new StatefulSet(set),
    new PodDisruptionBudget(budget),
  ]) {
    expect(() => model.validate()).not.toThrow();
  }
  for (const selector of [clients.spec.selector, peers.spec.selector, budget.spec.selector.matchLabels]) {
    expect(selector).toEqual(set.spec.template.metadata.labels);
  }
  expect(set.spec).toMatchObject({ serviceName: peers.metadata.name, replicas: 3, podManagementPolicy: 'Parallel' });
  expect(peers.spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true });
  expect(args).toContain(`--serve=[::]:${clients.spec.ports[0].port}`);
  expect(await read('docker/kv.Dockerfile')).toContain('ENTRYPOINT ["graft", "kv"]');
});

test('the size limit fits the heap, the memory and the volume, by the rules of the runbook', () => {
  const mebibytes = (size: string) => Number.parseFloat(size) * (size.includes('Gi') ? 1_024 : 1);
  const given = (flag: string, list: readonly string[]) => list.find((each) => each?.startsWith(flag))?.split('=')[1];
  const map = mebibytes(given('--max-size=', args) ?? '');
  const heap = Number(
    given(
      '--max-old-space-size=',
      container.env.map(({ value }) => value),
    ),
  );
  const { requests, limits } = container.resources;
  expect(heap).toBeGreaterThanOrEqual(2.5 * map);
  expect(mebibytes(limits.memory)).toBeGreaterThanOrEqual(Math.max(4 * map, 1.5 * heap));
  expect(requests.memory).toBe(limits.memory);
  // A tenth of the volume is left to the file system.
  const usable = 0.9 * mebibytes(set.spec.volumeClaimTemplates[0].spec.resources.requests.storage);
  expect(usable * 2 ** 20).toBeGreaterThanOrEqual(documentedDiskBytes({ snapshotBytes: map * 2 ** 20 }));
});

const ready = container.readinessProbe.httpGet.path;
const headers = { authorization: 'Bearer the-secret-of-the-tokens' };

/** Runs the manifest's arguments as processes, with local ports and folders. */
async function podsOf(count: number) {
  const folder = scratchDirectory();
  for (const name of ['peers', 'tokens']) await writeFile(join(folder, name), `the-secret-of-the-${name}`);
  await graftInit(folder, '0', '1', '2');
  const ports = await ReservedPorts.reserve(3 * count);
  for (const port of ports.all) await ports.take(port);
  const address = (pod: number, port: string) =>
    `127.0.0.1:${ports.all[pod * 3 + ['7400', '7500', '8080'].indexOf(port)]}`;
  const all = Array.from({ length: count }, (_, pod) => address(pod, '7400'));
  const podName = new RegExp(`${set.metadata.name}-(\\d)\\.${peers.metadata.name}:(\\d+)`, 'g');
  const argsOf = (pod: number) =>
    args.map((arg) =>
      arg
        .replace('$(POD_NAME)', `${set.metadata.name}-${pod}`)
        .replace('/var/lib/graft/log', join(folder, String(pod)))
        .replace('/etc/graft', folder)
        .replace(/\[::\]:(\d+)/, (_, port) => address(pod, port))
        // The name of the headless service stands for all pods.
        .replace(`//${peers.metadata.name}:7400`, `//${all.join(',http://')}`)
        .replace(podName, (_, other, port) => address(Number(other), port)),
    );
  // A change of leader could fail a write, or a change of the members.
  const start = (pod: number) => GraftProcess.start(['kv', ...argsOf(pod), ...PATIENT_FLAGS], { env: NEEDS_INIT });
  const shows = (pod: number, path: string, pattern: RegExp) =>
    vi.waitFor(async () => {
      const answer = await fetch(`http://${address(pod, '8080')}${path}`);
      expect(`${answer.status} ${await answer.text()}`).toMatch(pattern);
    }, LIMIT);
  return { folder, address, argsOf, start, shows };
}

test('a pod with a new volume shows in readiness, metrics and status until it counts again', {
  timeout: 240_000,
}, async () => {
  const { folder, address, argsOf, start, shows } = await podsOf(3);
  const key = `http://${address(0, '7500')}/kv/k`;

  await using first = await start(0);
  await using second = await start(1);
  await using _third = await start(2);
  for (const pod of [0, 1, 2]) await shows(pod, ready, /^200/);
  expect((await fetch(key)).status).toBe(401);
  expect((await fetch(key, { method: 'PUT', body: 'kept', headers })).status).toBe(200);

  // While the second one is paused, no majority can promote the first one.
  second.signal('SIGSTOP');
  await first.end('SIGKILL');
  await rm(join(folder, '0'), { recursive: true });
  await using _replacement = await start(0);
  await shows(0, '/metrics', /^graft_replica_counts\S* 0$/m);
  await shows(0, container.livenessProbe.httpGet.path, /^200/);
  await shows(0, ready, /^503 (?:has an empty directory|does not count yet)/);
  await shows(2, ready, /^503 has no leader/);
  const asking = argsOf(0).filter((arg) => /^--(?:cluster|peers|secret-file)=/.test(arg));
  await vi.waitFor(async () => {
    const { stdout } = await graftHere(['status', ...asking]);
    expect(stdout).toMatch(/graft-kv-0 .* no .* joining/);
    expect(stdout).toContain('! no majority has its log: start graft-kv-1');
  }, LIMIT);

  second.signal('SIGCONT');
  await shows(0, ready, /^200/);
  await shows(0, '/metrics', /^graft_replica_counts\S* 1$/m);
  expect(await (await fetch(key, { headers })).text()).toBe('kept');
});

test('3 to 5 by scaling alone; back with one command; and to 5 again, on a kept volume and a new one', {
  timeout: 240_000,
}, async () => {
  const { folder, address, start, shows } = await podsOf(5);
  const env = Object.fromEntries(
    container.env.map(({ name, value = '' }) => [name, value.replace('127.0.0.1:7400', address(0, '7400'))]),
  );
  const exec = (...words: readonly string[]) => graftHere([...words, '--secret-file', join(folder, 'peers')], { env });
  const untilVoters = (count: number) =>
    vi.waitFor(
      async () => expect(JSON.parse((await exec('status', '--json')).stdout).voters).toHaveLength(count),
      LIMIT,
    );
  const scaleUp = async (...ordinals: readonly number[]) => {
    const pods = await Promise.all(ordinals.map(start));
    for (const pod of pods) onTestFinished(() => pod[Symbol.asyncDispose]());
    onTestFailed(() => console.error(pods.map(({ stderr }) => stderr).join('\n')));
    for (const ordinal of ordinals) {
      await shows(ordinal, ready, /^200/).catch(async (error) => {
        throw new Error((await exec('status')).stdout, { cause: error });
      });
    }
    return pods;
  };

  await scaleUp(0, 1, 2);
  expect((await fetch(`http://${address(0, '7500')}/kv/k`, { method: 'PUT', body: 'kept', headers })).status).toBe(200);
  const added = await scaleUp(3, 4);
  await untilVoters(5);

  expect(await exec('members', 'remove', 'graft-kv-3', 'graft-kv-4')).toMatchObject({ code: 0 });
  for (const pod of added) await pod.logs(/idles until it is stopped/);
  await shows(3, ready, /^503 was removed/);
  await shows(3, container.livenessProbe.httpGet.path, /^200/);
  await untilVoters(3);
  for (const pod of added) expect(await pod.end('SIGTERM')).toBe(0);

  await rm(join(folder, '4'), { recursive: true });
  await scaleUp(3, 4);
  await untilVoters(5);
  expect(await (await fetch(`http://${address(4, '7500')}/kv/k`, { headers })).text()).toBe('kept');
});
