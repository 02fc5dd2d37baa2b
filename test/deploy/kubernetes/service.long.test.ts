/** examples/kubernetes: the service of the manifests, as three real processes, updated as Kubernetes does it. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePort, freePorts, ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { samplesOf } from '../../metrics/exposition.ts';
import { only, podOf, readManifests } from './manifests.ts';
import { createImage, editProgram, LIMIT, Pod } from './pods.ts';

const { pod, container, names } = podOf(only('StatefulSet', await readManifests()));

async function leaderOf(pods: readonly Pod[]): Promise<Pod> {
  return await vi.waitFor(async () => {
    for (const each of pods) {
      const samples = samplesOf(await each.metrics());
      if (samples.value('graft_is_leader', { cluster: 'reports', id: each.name }) === 1) return each;
    }
    throw new Error('nobody leads');
  }, LIMIT);
}

test('the service of the manifests is ready once it knows a leader, hands over in preStop, ends in time, and takes its log up again', async () => {
  await using server = await NatsServer.start();
  await using image = await createImage();
  await using ports = await ReservedPorts.reserve(2 * names.length);
  const pods = names.map(
    (name, index) =>
      new Pod(name, container, image, {
        NATS_URL: server.url,
        PORT: String(ports.all[2 * index]),
        HANDOVER_PORT: String(ports.all[2 * index + 1]),
      }),
  );
  onTestFinished(async () => {
    for (const each of pods) await each[Symbol.asyncDispose]();
  });
  for (const port of ports.all) await ports.take(port);
  const [first] = pods;
  if (first === undefined) throw new Error('no pods');

  // One alone lives, and is not ready: who waits for it before the next would wait for ever.
  first.start();
  await first.untilPasses('livenessProbe');
  expect(await first.passes('readinessProbe')).toBe(false);

  for (const each of pods.slice(1)) each.start();
  for (const each of pods) await each.untilPasses('readinessProbe');

  for (const each of pods.toReversed()) {
    const leader = await leaderOf(pods);
    if (each === leader) {
      await each.preStop();
      expect(await leaderOf(pods)).not.toBe(each);
    }
    const beganMs = performance.now();
    expect(await each.end(), each.output).toBe(0);
    expect(performance.now() - beganMs).toBeLessThan((pod.terminationGracePeriodSeconds ?? 0) * 1000);
    each.start();
    await each.untilPasses('readinessProbe');
  }

  // Each term was led once, by one pod.
  const led = pods.flatMap(({ output }) => [...output.matchAll(/is at work in term (\d+)/g)].map(([, term]) => term));
  expect(led.length).toBeGreaterThanOrEqual(2);
  expect(new Set(led).size).toBe(led.length);
});

test('work that throws is logged and runs again, and the process stays up', async () => {
  await using server = await NatsServer.start();
  await using image = await createImage();
  await editProgram(image, 'service.mjs', "await once(signal, 'abort')", "throw new Error('the database is down')");
  const changes = { VOTERS: names[0], NATS_URL: server.url, PORT: String(await freePort()), HANDOVER_PORT: '0' };
  await using alone = new Pod(names[0], container, image, changes);
  alone.start();
  await vi.waitFor(() => expect(alone.output).toMatch(/the database is down.*is at work in term \d/s), LIMIT);
  expect(await alone.end(), alone.output).toBe(0);
});

test('a pod whose node has closed is neither ready nor alive', async () => {
  await using server = await NatsServer.start();
  await using image = await createImage();
  await editProgram(image, 'service.mjs', 'node.stepDown()', 'node.close()');
  const [PORT, HANDOVER_PORT] = (await freePorts(2)).map(String);
  await using alone = new Pod(names[0], container, image, {
    VOTERS: names[0],
    NATS_URL: server.url,
    PORT,
    HANDOVER_PORT,
  });
  alone.start();
  await alone.untilPasses('readinessProbe');
  await alone.preStop();
  expect([(await alone.fetch('/ready')).status, (await alone.fetch('/alive')).status]).toEqual([503, 503]);
});

test('pods stay ready while their job fails or NATS is down, and a restarted one waits for the other voters', async () => {
  await using server = await NatsServer.start();
  await using image = await createImage();
  await editProgram(image, 'service.mjs', "await once(signal, 'abort')", "throw new Error('a bad row')");
  const ports = await freePorts(names.length);
  const pods = names.map(
    (name, at) => new Pod(name, container, image, { NATS_URL: server.url, PORT: `${ports[at]}`, HANDOVER_PORT: '0' }),
  );
  onTestFinished(async () => {
    for (const each of pods) await each[Symbol.asyncDispose]();
  });
  const readiness = () => Promise.all(pods.map((each) => each.passes('readinessProbe')));
  const hasFailed = ({ output }: Pod, times: number) => output.split('is at work').length > times;
  for (const each of pods) each.start();
  for (const each of pods) await each.untilPasses('readinessProbe');

  const probes: boolean[] = [];
  await vi.waitFor(async () => {
    probes.push(...(await readiness()));
    expect(pods.every((each) => hasFailed(each, 3))).toBe(true);
  }, LIMIT);
  expect(probes).not.toContain(false);

  const [first, ...others] = pods;
  await first.end();
  first.start();
  await first.untilPasses('readinessProbe');

  await server.kill();
  await vi.waitFor(() => {
    for (const { output } of pods) expect(output).toContain('DRIVER_DISCONNECTED');
  }, LIMIT);
  expect(await readiness()).toEqual([true, true, true]);

  await server.restart();
  for (const each of pods) await each.end();
  const earlier = first.output.length;
  first.start();
  await vi.waitFor(() => expect(first.output.slice(earlier)).toContain('no leader yet'), LIMIT);
  expect([await first.passes('livenessProbe'), await first.passes('readinessProbe')]).toEqual([true, false]);
  others[0].start();
  await first.untilPasses('readinessProbe');
});
