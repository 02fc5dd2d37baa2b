/** deploy/kubernetes/voters.yaml and orders.yaml: valid by Kubernetes' own schemas, and run as they say. */
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Deployment, StatefulSet } from 'kubernetes-models/apps/v1';
import { HorizontalPodAutoscaler } from 'kubernetes-models/autoscaling/v2';
import { PodDisruptionBudget } from 'kubernetes-models/policy/v1';
import { Service } from 'kubernetes-models/v1';
import { describe, expect, test, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import manifest from '../../../package.json' with { type: 'json' };
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { GraftProcess, NEEDS_INIT } from '../../cli/graft-process.ts';
import { graftInit } from '../../docs/graft-init.ts';
import { RunningService } from '../../docs/running-service.ts';
import { UserProject } from '../../docs/user-project.ts';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { createImage } from './pods.ts';

const file = (path: string) => new URL(`../../../${path}`, import.meta.url);
const read = async (name: string) =>
  parseAllDocuments(await readFile(file(`deploy/kubernetes/${name}`), 'utf8')).map((document) => document.toJS());

const [service, set, budget] = await read('voters.yaml');
const [deployment, scaler] = await read('orders.yaml');
const voter = set.spec.template.spec.containers[0];
const copy = deployment.spec.template.spec.containers[0];
const names = Array.from({ length: set.spec.replicas }, (_, index) => `${set.metadata.name}-${index}`);

describe('the manifests', () => {
  test('are valid by their schemas; twin: a wrong value is found', () => {
    const models = [
      ...[new Service(service), new StatefulSet(set), new PodDisruptionBudget(budget)],
      ...[new Deployment(deployment), new HorizontalPodAutoscaler(scaler)],
    ];
    for (const model of models) expect(() => model.validate()).not.toThrow();
    const wrong = { ...scaler, spec: { ...scaler.spec, maxReplicas: 'many' } };
    expect(() => new HorizontalPodAutoscaler(wrong).validate()).toThrow(/maxReplicas/);
  });

  test('speak of the same pods, and name every voter', () => {
    const { labels } = set.spec.template.metadata;
    for (const selector of [service.spec.selector, budget.spec.selector.matchLabels, set.spec.selector.matchLabels]) {
      expect(selector).toEqual(labels);
    }
    expect(voter.args).toContain(`--voters=${names.join(',')}`);
    expect(budget.spec.maxUnavailable).toBe(1);
    expect(set.spec.podManagementPolicy).toBe('Parallel');
    expect(scaler.spec.scaleTargetRef).toMatchObject({ kind: 'Deployment', name: deployment.metadata.name });
    expect(deployment.spec).not.toHaveProperty('replicas');
  });

  test('run an image with clients that the library takes', async () => {
    const text = await readFile(file('deploy/docker/voters.Dockerfile'), 'utf8');
    for (const name of ['@nats-io/transport-node', '@prometheus-io/client'] as const) {
      const version = new RegExp(` ${name}@([\\d.]+)`).exec(text)?.[1];
      expect(manifest.peerDependencies[name]).toMatch(new RegExp(`^(\\^|>=)${version}\\.`));
    }
    expect(text).toContain('ENTRYPOINT ["graft", "voters"]');
  });
});

/** Runs two copies of the Deployment. One leads, and when it is told to end, the other one does. */
async function leadInTurn(changed: Readonly<Record<string, string>>): Promise<void> {
  await using image = await createImage();
  await using ports = await ReservedPorts.reserve(2);
  for (const port of ports.all) await ports.take(port);
  const given = Object.fromEntries(copy.env.map(({ name, value }: { name: string; value: string }) => [name, value]));
  const start = (port: number) =>
    new RunningService(copy.command[1], [], image.folder, { ...given, ...changed, PORT: String(port) });
  const [first = 0, second = 0] = ports.all;
  await using one = start(first);
  await using two = start(second);
  const leads = (service: RunningService) => /runs the schedule/.test(service.output);
  await vi.waitUntil(() => leads(one) || leads(two), 30_000);
  const [leader, other] = leads(one) ? [one, two] : [two, one];
  expect(leads(other)).toBe(false);
  const get = (path: string) => fetch(`http://127.0.0.1:${leader === one ? first : second}${path}`);
  expect((await get(copy.readinessProbe.httpGet.path)).status).toBe(200);
  expect(await (await get('/metrics')).text()).toContain('graft_pool_is_leader{');
  expect(await leader.end('SIGTERM'), leader.output).toBe(0);
  await vi.waitFor(() => expect(leads(other), `${leader.output}\nThe other copy:\n${other.output}`).toBe(true), 30_000);
}

test('two copies of the Deployment lead in turn on JetStream, as the manifest has it, with nothing else to run', async () => {
  await using servers = await JetstreamCluster.start(1);
  await leadInTurn({ NATS_URL: servers.urls.join() });
});

test('three voters as the manifest has them are ready once all have met, and the same Deployment leads through them', async () => {
  await using server = await NatsServer.start();
  await using project = await UserProject.create();
  await using ports = await ReservedPorts.reserve(3);
  for (const port of ports.all) await ports.take(port);
  const status = async (index: number, path: string) => {
    const response = await fetch(`http://127.0.0.1:${ports.all[index]}${path}`).catch(() => undefined);
    return { status: response?.status, text: (await response?.text()) ?? '' };
  };
  for (const name of names) await mkdir(join(project.folder, name));
  const startVoter = (index: number) => {
    const args = voter.args.map((arg: string) =>
      arg
        .replace('$(POD_NAME)', names[index] ?? '')
        .replace('/var/lib/graft', join(project.folder, names[index] ?? ''))
        .replace(/\[::\]:\d+/, `127.0.0.1:${ports.all[index]}`),
    );
    return GraftProcess.start(['voters', ...args], { env: { ...NEEDS_INIT, NATS_URL: server.url } });
  };
  await using _first = await startVoter(0);
  await using _second = await startVoter(1);
  await vi.waitFor(async () => expect((await status(0, voter.livenessProbe.httpGet.path)).status).toBe(200), 30_000);
  expect(await status(0, voter.readinessProbe.httpGet.path)).toMatchObject({ status: 503 });
  await using _third = await startVoter(2);
  await graftInit(project.folder, ...names.map((name) => `${name}/votes`));
  for (const index of [0, 1, 2]) {
    await vi.waitFor(async () => expect((await status(index, '/ready')).status).toBe(200), 30_000);
  }
  expect((await status(0, '/metrics')).text).toContain('graft_voter_votes{voter="graft-voters-0"} 1');

  await leadInTurn({ VOTES: 'voters', NATS_URL: server.url });
});
