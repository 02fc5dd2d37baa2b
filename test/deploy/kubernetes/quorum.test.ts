/** The settings by which every manifest keeps its quorum. control-plane.long.test.ts shows their effect on Kubernetes. */
import { readdir, readFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';

const folder = new URL('../../../deploy/kubernetes/', import.meta.url);
const files = (await readdir(folder)).filter((name) => name.endsWith('.yaml'));
const texts = await Promise.all(files.map((name) => readFile(new URL(name, folder), 'utf8')));
const all = texts.flatMap((text) => parseAllDocuments(text).map((document) => document.toJS()));
const ofKind = (kind: string) => all.filter((each) => each.kind === kind);
const named = (kind: string, name: string) => ofKind(kind).find(({ metadata }) => metadata.name === name);

describe.each(ofKind('StatefulSet').map(({ metadata, spec }) => ({ name: metadata.name, spec })))(
  '$name',
  ({ name, spec }) => {
    test('is updated only by evictions, within a budget and under the names that rollout.sh looks for', () => {
      expect(spec.updateStrategy).toEqual({ type: 'OnDelete' });
      expect(spec.selector.matchLabels).toEqual({ 'app.kubernetes.io/name': name });
      expect(named('PodDisruptionBudget', name).spec).toEqual({
        maxUnavailable: 1,
        unhealthyPodEvictionPolicy: 'IfHealthyBudget',
        selector: spec.selector,
      });
    });

    test('never has two voters on one host', () => {
      expect(spec.template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution).toEqual([
        { topologyKey: 'kubernetes.io/hostname', labelSelector: spec.selector },
      ]);
    });
  },
);

test.each([
  // Requests in flight, then what a node may take to close: work, a successor, a driver and a disk that hang.
  { kind: 'StatefulSet', name: 'graft-kv', command: ['sleep', '5'], closingS: 2 + 5 + 1 + 2 + 2 },
  { kind: 'StatefulSet', name: 'store', command: ['sleep', '5'], closingS: 70 },
  {
    kind: 'Deployment',
    name: 'orders',
    command: ['node', '--eval', 'setTimeout(() => {}, 5000)'],
    closingS: 5 + 2 + 2,
  },
])(
  '$name serves clients for 5 s after it is told to end, and still has time to close',
  ({ kind, name, command, closingS }) => {
    const pod = named(kind, name).spec.template.spec;
    expect(pod.containers[0].lifecycle.preStop.exec.command).toEqual(command);
    expect(pod.terminationGracePeriodSeconds).toBeGreaterThan(5 + closingS);
  },
);

describe.each(
  all.filter(({ spec }) => 'template' in spec).map(({ metadata, spec }) => ({ name: metadata.name, spec })),
)('$name', ({ spec }) => {
  const [{ args = [] }] = spec.template.spec.containers;

  test('does not listen on IPv4 alone, where the probes of an IPv6 cluster would fail', () => {
    expect(args.filter((arg) => arg.includes('0.0.0.0'))).toEqual([]);
  });

  test('gets no variables from Services, such as BACKUP_PORT from one named backup', () => {
    expect(spec.template.spec.enableServiceLinks).toBe(false);
  });
});

test('a rollout outwaits DNS caches of 30 s where peers find each other by name', () => {
  const byName = ofKind('StatefulSet').filter(({ spec }) => JSON.stringify(spec).includes(`.${spec.serviceName}:`));
  expect(byName.map(({ metadata, spec }) => [metadata.name, spec.minReadySeconds])).toEqual([['graft-kv', 30]]);
});
