import { execFile } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Agent, request } from 'undici';
import { vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { NO_OUTPUT, Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { isInstalled } from '../../support/tools.ts';

const execute = promisify(execFile);
const PROGRAMS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl'];

export async function hasControlPlane(): Promise<boolean> {
  return await isInstalled(...PROGRAMS);
}

/** Kubernetes' own API server, controllers and scheduler on loopback. There is no kubelet: tests set the pods' status. */
export class ControlPlane implements AsyncDisposable {
  readonly #processes: Subprocess[] = [];
  readonly #token = randomUUID();
  #folder = '';
  #url = '';
  #agent: Agent | undefined;

  static async start(): Promise<ControlPlane> {
    const plane = new ControlPlane();
    await plane.#start().catch(async (error) => {
      await plane[Symbol.asyncDispose]();
      throw error;
    });
    return plane;
  }

  /** An environment in which kubectl knows this control plane, and no other. */
  get env() {
    return { PATH: process.env['PATH'], HOME: this.#folder, KUBECONFIG: join(this.#folder, 'kubeconfig') };
  }

  async call(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', path: string, body?: object) {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': type };
    const options = { method, headers, body: JSON.stringify(body), dispatcher: this.#agent };
    const answer = await request(this.#url + path, options);
    const text = await answer.body.text();
    if (answer.statusCode >= 300) throw new Error(`${method} ${path}: ${text}`);
    return JSON.parse(text);
  }

  async apply(namespace: string, items: readonly object[]): Promise<void> {
    const applying = execute('kubectl', ['apply', '--namespace', namespace, '--filename', '-'], { env: this.env });
    applying.child.stdin?.end(JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await applying;
  }

  async addHost(name: string, labels: object): Promise<void> {
    const room = { cpu: '8', memory: '16Gi', pods: '100' };
    const metadata = { name, labels: { 'kubernetes.io/hostname': name, ...labels } };
    await this.call('POST', '/api/v1/nodes', { metadata, status: { capacity: room, allocatable: room } });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#agent?.destroy();
    await Promise.all(this.#processes.map((child) => child.stop()));
    await rm(this.#folder, { recursive: true, force: true });
  }

  async #start(): Promise<void> {
    this.#folder = await mkdtemp(join(tmpdir(), 'graft-control-plane-'));
    const file = (name: string) => join(this.#folder, name);
    const ports = await ReservedPorts.reserve(3);
    await ports[Symbol.asyncDispose]();
    const [store, peer] = ports.all.map((port) => `http://127.0.0.1:${port}`);
    this.#url = `https://127.0.0.1:${ports.all[2]}`;
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
    await writeFile(file('key'), privateKey.export({ type: 'sec1', format: 'pem' }));
    await writeFile(file('tokens'), `${this.#token},admin,admin,system:masters\n`);
    const config = {
      ...{ apiVersion: 'v1', kind: 'Config', 'current-context': 'test' },
      clusters: [{ name: 'test', cluster: { server: this.#url, 'certificate-authority': file('apiserver.crt') } }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    };
    await writeFile(file('kubeconfig'), JSON.stringify(config));
    this.#run('etcd', {
      ...{ 'data-dir': file('etcd'), 'listen-client-urls': store, 'advertise-client-urls': store },
      ...{ 'listen-peer-urls': peer, 'initial-advertise-peer-urls': peer, 'initial-cluster': `default=${peer}` },
    });
    this.#run('kube-apiserver', {
      ...{ 'etcd-servers': store, 'cert-dir': this.#folder, 'token-auth-file': file('tokens') },
      ...{ 'bind-address': '127.0.0.1', 'advertise-address': '127.0.0.1', 'secure-port': ports.all[2] },
      ...{ 'service-account-key-file': file('key'), 'service-account-signing-key-file': file('key') },
      ...{ 'service-account-issuer': this.#url, 'endpoint-reconciler-type': 'none' },
      'disable-admission-plugins': 'ServiceAccount,TaintNodesByCondition',
    });
    await vi.waitFor(
      async () => {
        await this.#agent?.destroy();
        this.#agent = new Agent({ connect: { ca: await readFile(file('apiserver.crt')) } });
        await this.call('GET', '/api/v1/namespaces/default');
      },
      { timeout: 120_000, interval: 500 },
    );
    const client = { kubeconfig: file('kubeconfig'), 'leader-elect': false, 'secure-port': 0 };
    this.#run('kube-controller-manager', { ...client, controllers: 'statefulset,disruption,garbagecollector' });
    this.#run('kube-scheduler', client);
  }

  #run(program: string, flags: object): void {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    this.#processes.push(new Subprocess(program, args, { env: this.env, ...NO_OUTPUT }));
  }
}
