/** The pod and the commands of docs/operations/recovery.md fit deploy/kubernetes/kv.yaml and its image. */
import { readFile } from 'node:fs/promises';
import { Pod } from 'kubernetes-models/v1';
import { expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { codeBlocks } from '../../docs/code-blocks.ts';
import { readPage } from '../../docs/pages.ts';

const read = (path: string) => readFile(new URL(`../../../deploy/${path}`, import.meta.url), 'utf8');
const manifests = parseAllDocuments(await read('kubernetes/kv.yaml')).map((each) => each.toJS());
const set = manifests.find(({ kind }) => kind === 'StatefulSet');
const [kv] = set.spec.template.spec.containers;
const { path, text } = await readPage('docs/operations/recovery.md');
const pod = parse(codeBlocks(path, text).find(({ language }) => language === 'yaml')?.code ?? '');
const [container] = pod.spec.containers;

test('the recovery pod is valid, and has the image, user and first volume of the StatefulSet', () => {
  expect(() => new Pod(pod).validate()).not.toThrow();
  const claim = set.spec.volumeClaimTemplates[0].metadata.name;
  expect(pod.spec.volumes).toEqual([
    { name: claim, persistentVolumeClaim: { claimName: `${claim}-${set.metadata.name}-0` } },
  ]);
  expect(container.volumeMounts).toEqual(kv.volumeMounts.filter(({ name }) => name === claim));
  expect(container.image).toBe(kv.image);
  expect(set.spec.template.spec.securityContext).toMatchObject(pod.spec.securityContext);
  expect(kv.securityContext).toMatchObject(container.securityContext);
});

test('it replaces the entry point, no Service selects it, and its commands name the directory of graft kv', async () => {
  expect(await read('docker/kv.Dockerfile')).toContain('ENTRYPOINT ["graft", "kv"]');
  expect(container.command).toEqual(['sleep', 'infinity']);
  expect(pod.metadata.labels).toBeUndefined();
  const commands = [...text.matchAll(new RegExp(`kubectl exec ${pod.metadata.name} -- graft .*--dir (\\S+)`, 'g'))];
  expect(commands).toHaveLength(2);
  for (const [, directory] of commands) expect(kv.args).toContain(`--dir=${directory}`);
});
