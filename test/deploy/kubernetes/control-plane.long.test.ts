// The StatefulSets and rollout.sh on Kubernetes' own controllers and scheduler, where those are installed.
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { ControlPlane, hasControlPlane } from './control-plane.ts';

// The tests mostly wait for rollout.sh, each in its own namespace.
vi.setConfig({ testTimeout: 300_000, maxConcurrency: 3 });

const path = (name: string) => fileURLToPath(new URL(`../../../deploy/kubernetes/${name}`, import.meta.url));
const LIMIT = { timeout: 120_000, interval: 200 };
const FILES = ['reports.yaml', 'voters.yaml', 'kv.yaml'];
const isInstalled = await hasControlPlane();
let plane: ControlPlane;

beforeAll(async () => {
  if (!isInstalled) return;
  plane = await ControlPlane.start();
  for (const host of [1, 2, 3, 4, 5, 6, 7]) await plane.addHost(`h${host}`, host > 2 ? {} : { small: 'yes' });
}, 180_000);
afterAll(async () => await plane?.[Symbol.asyncDispose]());

/** One manifest in a namespace of its own. It does the kubelet's part: pods become ready, and end when deleted. */
class Installation implements AsyncDisposable {
  /** Decides which pods do not become ready. */
  isBroken = (_pod): boolean => false;
  pods = [];
  fewestReady = Number.POSITIVE_INFINITY;
  #isOver = false;
  #running: Promise<void> | undefined;

  readonly namespace: string;
  readonly items;

  constructor(namespace: string, items) {
    this.namespace = namespace;
    this.items = items;
  }

  static async of(file: string, namespace: string, change = (_spec) => {}): Promise<Installation> {
    const items = parseAllDocuments(await readFile(path(file), 'utf8')).map((each) => each.toJS());
    const installation = new Installation(namespace, items);
    const { spec } = installation.set;
    // Nobody provisions volumes here.
    spec.template.spec.volumes = spec.volumeClaimTemplates.map(({ metadata }) => ({ name: metadata.name }));
    spec.template.spec.containers[0].volumeMounts = [];
    spec.volumeClaimTemplates = [];
    spec.minReadySeconds &&= 1;
    change(spec);
    await plane.call('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
    await plane.apply(namespace, items);
    installation.#running = installation.#runPods();
    return installation;
  }

  get set() {
    return this.items.find(({ kind }) => kind === 'StatefulSet');
  }

  get ready(): number {
    return this.pods.filter((pod) => isReady(pod) && !pod.metadata.deletionTimestamp).length;
  }

  get images(): readonly string[] {
    return this.pods.map(imageOf);
  }

  async untilReady(count: number): Promise<void> {
    await vi.waitFor(() => expect(this.ready).toBe(count), LIMIT);
    this.fewestReady = count;
  }

  async applyImage(image: string): Promise<void> {
    this.set.spec.template.spec.containers[0].image = image;
    await plane.apply(this.namespace, this.items);
  }

  /** @param source replaces the text of the script. */
  rollOut(timeoutS = 120, source?: string): Promise<{ code: number; output: string }> {
    const args = [
      ...(source === undefined ? [] : ['-c', source]),
      path('rollout.sh'),
      this.set.metadata.name,
      this.namespace,
    ];
    const env = { ...plane.env, TIMEOUT: String(timeoutS) };
    return new Promise((resolve) => {
      execFile('sh', args, { env }, (error, out, err) => resolve({ code: error?.code ?? 0, output: out + err }));
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }

  async #runPods(): Promise<void> {
    const pods = `/api/v1/namespaces/${this.namespace}/pods`;
    while (!this.#isOver) {
      this.pods = (await plane.call('GET', pods)).items;
      this.fewestReady = Math.min(this.fewestReady, this.ready);
      for (const pod of this.pods) {
        const { name, deletionTimestamp } = pod.metadata;
        if (deletionTimestamp) await plane.call('DELETE', `${pods}/${name}`, { gracePeriodSeconds: 0 });
        else if (pod.spec.nodeName && (pod.status.phase !== 'Running' || isReady(pod) === this.isBroken(pod))) {
          const ready = { type: 'Ready', status: this.isBroken(pod) ? 'False' : 'True' };
          const conditions = [{ ...ready, lastTransitionTime: new Date().toISOString() }];
          const state =
            imageOf(pod) === 'crashing'
              ? { waiting: { reason: 'CrashLoopBackOff' } }
              : { running: { startedAt: new Date().toISOString() } };
          const containerStatuses = [{ name: pod.spec.containers[0].name, state }];
          await plane.call('PATCH', `${pods}/${name}/status`, {
            status: { phase: 'Running', conditions, containerStatuses },
          });
        }
      }
      await setTimeout(200);
    }
  }
}

const isReady = ({ status }) =>
  status.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
const imageOf = ({ spec }) => spec.containers[0].image;
const isFirst = ({ metadata }) => metadata.name.endsWith('-0');

/** Runs `story` on the control plane. Without one, only the syntax of the script can be checked. */
function onControlPlane(title: string, story: () => Promise<void>): void {
  test.concurrent(title, async ({ annotate }) => {
    if (isInstalled) return await story();
    await annotate(
      'etcd, kubectl or the Kubernetes servers are not installed: see quorum.test.ts for what was checked',
    );
    expect(await new Promise((resolve) => execFile('sh', ['-n', path('rollout.sh')], resolve))).toBeNull();
  });
}

for (const [index, file] of FILES.entries()) {
  onControlPlane(`${file}: while one pod is down, an update takes no second one; then it completes`, async () => {
    await using voters = await Installation.of(file, `down-${index}`);
    await voters.untilReady(3);
    voters.isBroken = isFirst;
    await voters.untilReady(2);
    await voters.applyImage('new');
    expect(await voters.rollOut(3)).toMatchObject({ code: 1, output: expect.stringContaining('2 of 3 pods') });
    voters.isBroken = () => false;
    expect(await voters.rollOut()).toMatchObject({ code: 0 });
    expect([voters.images, voters.fewestReady]).toEqual([['new', 'new', 'new'], 2]);
  });
}

onControlPlane('twin: RollingUpdate deletes a healthy pod while another one is down', async () => {
  await using voters = await Installation.of('kv.yaml', 'rolling', (spec) => {
    spec.updateStrategy.type = 'RollingUpdate';
  });
  await voters.untilReady(3);
  voters.isBroken = isFirst;
  await voters.untilReady(2);
  await voters.applyImage('new');
  await vi.waitFor(() => expect(voters.fewestReady).toBe(1), LIMIT);
});

onControlPlane('an image that never becomes ready stops at one pod, and can be rolled back', async () => {
  await using voters = await Installation.of('kv.yaml', 'bad-image');
  await voters.untilReady(3);
  const [good] = voters.images;
  voters.isBroken = (pod) => imageOf(pod) === 'bad';
  await voters.applyImage('bad');
  await vi.waitFor(async () => {
    expect(await voters.rollOut(3)).toMatchObject({ code: 1 });
    expect(voters.images).toEqual([good, good, 'bad']);
  }, LIMIT);
  await voters.applyImage(good);
  expect(await voters.rollOut()).toMatchObject({ code: 0 });
  expect([voters.images, voters.fewestReady]).toEqual([[good, good, good], 2]);
});

for (const [replicas, image] of [
  [5, 'bad'],
  [7, 'crashing'],
] as const) {
  onControlPlane(`an update to a ${image} image that also scaled from 3 to ${replicas} is rolled back`, async () => {
    await using voters = await Installation.of('kv.yaml', `scaled-${replicas}`);
    await voters.untilReady(3);
    const [good] = voters.images;
    voters.isBroken = (pod) => imageOf(pod) === image;
    voters.set.spec.replicas = replicas;
    await voters.applyImage(image);
    // The budget does not apply to pods that are still Pending.
    await vi.waitUntil(() => voters.pods.filter(({ status }) => status.phase === 'Running').length === replicas, LIMIT);
    await voters.applyImage(good);
    expect(await voters.rollOut(30)).toEqual({ code: 0, output: expect.stringContaining('deleted graft-kv-') });
    expect([voters.images, voters.fewestReady]).toEqual([Array(replicas).fill(good), 3]);
  });
}

onControlPlane('without a ready majority, a running pod stays even if it is unready, since it may vote', async () => {
  await using voters = await Installation.of('kv.yaml', 'minority');
  await voters.untilReady(3);
  const { images } = voters;
  voters.isBroken = (pod) => !isFirst(pod);
  await voters.untilReady(1);
  await voters.applyImage('new');
  await vi.waitFor(async () => {
    expect(await voters.rollOut(3)).toEqual({ code: 1, output: expect.stringContaining('disruption budget') });
  }, LIMIT);
  expect(voters.images).toEqual(images);

  const mutant = (await readFile(path('rollout.sh'), 'utf8')).replace(/\*\) \[ \$\(\(2 \* ready.*/, '*) ;;');
  expect((await voters.rollOut(0, mutant)).output).toContain('deleted graft-kv-');
});

onControlPlane('after a scale-down from 5 to 3, the script warns before it restarts a ready pod', async () => {
  await using voters = await Installation.of('kv.yaml', 'shrunk');
  await voters.untilReady(3);
  const addClaim = (ordinal: number) =>
    plane.call('POST', '/api/v1/namespaces/shrunk/persistentvolumeclaims', {
      metadata: { name: `log-graft-kv-${ordinal}`, labels: voters.set.spec.selector.matchLabels },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    });
  for (const ordinal of [0, 1, 2]) await addClaim(ordinal);
  expect(await voters.rollOut()).toEqual({ code: 0, output: expect.not.stringContaining('warning') });
  for (const ordinal of [3, 4]) await addClaim(ordinal);
  await voters.applyImage('new');
  expect((await voters.rollOut(0)).output).toMatch(/^warning: graft-kv has 3 replicas, but volumes for 5/m);
});

onControlPlane(
  'a larger claim template is refused; recreating the StatefulSet as documented keeps the pods',
  async () => {
    const { volumeClaimTemplates } = parseAllDocuments(await readFile(path('kv.yaml'), 'utf8'))[2].toJS().spec;
    await using voters = await Installation.of('kv.yaml', 'enlarged', (spec) => {
      spec.volumeClaimTemplates = volumeClaimTemplates;
      spec.template.spec.volumes = [];
    });
    await vi.waitUntil(() => voters.pods.length === 3, LIMIT);
    const uids = voters.pods.map(({ metadata }) => metadata.uid);
    volumeClaimTemplates[0].spec.resources.requests.storage = '4Gi';
    await expect(plane.apply('enlarged', voters.items)).rejects.toThrow(/Forbidden/);

    const command = 'delete statefulset graft-kv --cascade=orphan';
    expect(await readFile(path('../../docs/operations/deploying.md'), 'utf8')).toContain(`kubectl ${command}`);
    await promisify(execFile)('kubectl', [...command.split(' '), '--namespace=enlarged'], { env: plane.env });
    await plane.apply('enlarged', voters.items);
    await vi.waitFor(async () => {
      const { status } = await plane.call('GET', '/apis/apps/v1/namespaces/enlarged/statefulsets/graft-kv');
      expect(status.updatedReplicas).toBe(3);
    }, LIMIT);
    expect(voters.pods.map(({ metadata }) => metadata.uid)).toEqual(uids);
  },
);

/** Makes the manifest what it was before it had anti-affinity and OnDelete. */
function useSpreadConstraint(spec): void {
  const constraint = { maxSkew: 1, topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'DoNotSchedule' };
  spec.template.spec.topologySpreadConstraints = [{ ...constraint, labelSelector: spec.selector }];
  spec.template.spec.affinity = undefined;
  spec.updateStrategy = { type: 'RollingUpdate' };
}

onControlPlane('on two hosts the third voter stays Pending; twin: with maxSkew two share a host', async () => {
  const onTwoHosts = (spec) => {
    spec.template.spec.nodeSelector = { small: 'yes' };
  };
  await using voters = await Installation.of('voters.yaml', 'two-hosts', onTwoHosts);
  await voters.untilReady(2);
  await vi.waitFor(() => expect(JSON.stringify(voters.pods)).toContain('match pod anti-affinity rules'), LIMIT);
  expect(voters.pods.flatMap(({ spec }) => spec.nodeName ?? []).sort()).toEqual(['h1', 'h2']);

  await using spread = await Installation.of('voters.yaml', 'skewed', (spec) => {
    onTwoHosts(spec);
    useSpreadConstraint(spec);
  });
  await spread.untilReady(3);
  expect(new Set(spread.pods.map(({ spec }) => spec.nodeName)).size).toBe(2);
});

onControlPlane('a StatefulSet with RollingUpdate is upgraded in place, and kubectl apply deletes no pod', async () => {
  await using voters = await Installation.of('kv.yaml', 'upgraded', useSpreadConstraint);
  await voters.untilReady(3);
  const uids = voters.pods.map(({ metadata }) => metadata.uid);
  const today = parseAllDocuments(await readFile(path('kv.yaml'), 'utf8'))[2]?.toJS().spec;
  voters.set.spec.updateStrategy = today.updateStrategy;
  Object.assign(voters.set.spec.template.spec, {
    affinity: today.template.spec.affinity,
    topologySpreadConstraints: undefined,
  });
  await voters.applyImage('new');
  await vi.waitFor(async () => {
    const { metadata, status } = await plane.call('GET', '/apis/apps/v1/namespaces/upgraded/statefulsets/graft-kv');
    expect(status.observedGeneration).toBe(metadata.generation);
  }, LIMIT);
  expect([voters.pods.map(({ metadata }) => metadata.uid), voters.fewestReady]).toEqual([uids, 3]);
  expect(await voters.rollOut()).toMatchObject({ code: 0 });
  expect([voters.images, voters.fewestReady]).toEqual([['new', 'new', 'new'], 2]);
});
