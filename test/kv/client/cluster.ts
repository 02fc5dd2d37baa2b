// Real processes of graft kv.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFailed, onTestFinished, vi } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { graftHere } from '../../cli/graft-here.ts';
import { GraftProcess } from '../../cli/graft-process.ts';
import { PATIENT_FLAGS } from '../../docs/patient-timings.ts';
import type { Identity } from '../../transport/http/certificates.ts';
import type { DriverSettings } from '../../verification/chaos/member-settings.ts';
import type { Network } from '../../verification/chaos/network.ts';
import { clientOf } from './gateway.ts';

export const WAIT = { timeout: 90_000, interval: 50 };
/** The proxies of a network run in this process, so busy clients delay the heartbeats. */
const PROXIED_FLAGS = ['--election-timeout-min=3s', '--election-timeout-max=4s', '--heartbeat-interval=300ms'];
const TLS_FLAGS = ['--serve-cert=cert', '--serve-key=key', '--client-ca=ca'];

interface ClusterOptions {
  /** Without it, the peers reach each other directly over HTTP. */
  readonly network?: Network;
  /** An identity for localhost, which both the nodes and their clients present. */
  readonly tls?: Identity;
}

export type KvNode = Awaited<ReturnType<typeof startCluster>>[number];

export const releasedProgram = () => join(builtRelease(), 'dist/cli/main.js');

export async function startCluster(program: string, ids: readonly string[], options: ClusterOptions = {}) {
  const { network, tls } = options;
  const ports = await freePorts(2 * ids.length);
  const cwd = await mkdtemp(join(tmpdir(), 'graft-kv-client-'));
  for (const [name, pem] of Object.entries(tls ?? {})) await writeFile(join(cwd, name), pem);
  const peers = Object.fromEntries(ids.map((id, at) => [id, `http://127.0.0.1:${ports[ids.length + at]}`]));
  const nodes = ids.map((id, at) => {
    const driver = network?.driverOf(id) ?? { transport: 'http', peers };
    const clusterFlags = ['--cluster=flags', transportFlag(driver)];
    const line = `kv --voters ${ids} --id ${id} --dir ${id} --serve ${ports[at]}`;
    const args = [
      ...line.split(' '),
      ...clusterFlags,
      ...(network ? PROXIED_FLAGS : PATIENT_FLAGS),
      ...(tls ? TLS_FLAGS : []),
    ];
    const start = (main = program, ...flags: string[]) => GraftProcess.startProgram(main, [...args, ...flags], { cwd });
    const url = `${tls ? 'https://localhost' : 'http://127.0.0.1'}:${ports[at]}`;
    return {
      id,
      url,
      tls,
      peerUrl: driver.peers?.[id],
      directory: join(cwd, id),
      clusterFlags,
      start,
      process: start(),
    };
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.process.end('SIGKILL')));
    await rm(cwd, { recursive: true });
  });
  onTestFailed(() => console.log(nodes.map((node) => node.process.output.slice(-2_000)).join('\n')));
  for (const node of nodes) await untilServing(node);
  return nodes;
}

function transportFlag(driver: DriverSettings): string {
  if (driver.transport === 'nats') return `--server=${driver.servers}`;
  return `--peers=${Object.entries(driver.peers).map(([id, url]) => `${id}=${url}`)}`;
}

export const untilServing = (node: { url: string; tls?: Identity }) =>
  clientOf([node], { tls: node.tls, timeoutMs: WAIT.timeout }).get('k');

/** A new cluster serves requests a moment before its machine version takes effect. */
export function untilWriteIds(nodes: readonly KvNode[]) {
  return vi.waitUntil(async () => {
    const reports = await reportsOf(nodes);
    return reports.filter(({ replica }) => replica?.machineVersion >= 4).length === nodes.length;
  }, WAIT);
}

/** Waits for a leader, and returns what it reports to `graft status`. */
export function leaderOf(nodes: readonly KvNode[]) {
  return vi.waitUntil(async () => (await reportsOf(nodes)).find(({ state }) => state === 'LEADER'), WAIT);
}

async function reportsOf([{ clusterFlags }]: readonly KvNode[]) {
  const { stdout } = await graftHere(['status', ...clusterFlags, '--json']);
  return JSON.parse(stdout || '{}').nodes ?? [];
}
