// How each product is deployed. A `deploy` function starts its processes and clients, and returns the operator's steps.
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ensureSqlite } from '../../scripts/ensure-sqlite.mjs';
import { freePort, freePorts } from '../../scripts/harness/ports.mjs';
import { urlOf } from '../membership/clusters.mjs';
import { recordVersions, sqliteVersions } from '../versions.mjs';
import { GRAFT } from './deployment.mjs';

const IDS = ['a', 'b', 'c'];
const ALL = ['NATS', 'HTTP', 'gRPC'];
/** The name that examples/kubernetes/service.mjs has built in. */
const CLUSTER = ['--cluster', 'reports'];
const PROBES = { ready: '/ready', metrics: '/metrics' };

export const PRODUCTS = {
  election: { transports: ALL, deploy: deployElection },
  pool: { transports: ['voters', 'JetStream'], deploy: deployPool },
  map: { transports: ALL, deploy: deployMap },
  sqlite: { transports: ALL, deploy: deploySqlite },
  tenants: { transports: ALL, deploy: deployTenants },
  kv: { transports: ALL, deploy: deployKv },
  run: { transports: ALL, deploy: deployRun },
};

async function deployElection(deployment) {
  deployment.hasSchedule = true;
  const services = await startExample(deployment, 'service.mjs', { workload: 'onNode(node)' });
  return await clusterSteps(deployment, services);
}

async function deployPool(deployment) {
  deployment.hasSchedule = true;
  const hasVoters = deployment.transport === 'voters';
  const flags = ['--pool', 'orders', ...(hasVoters ? [] : ['--jetstream'])];
  const voters = await deployment.start('voter', hasVoters ? IDS : [], ({ id, port, dataDir }) => ({
    args: [GRAFT, 'voters', '--id', id, '--voters', IDS.join(), '--dir', dataDir, '--http', `${port}`, '--json'],
    ...PROBES,
  }));
  deployment.edit('pool-service.mjs', withWorkload('onPool(pool)'));
  const members = await deployment.start('member', IDS, ({ port }) => ({
    args: ['pool-service.mjs'],
    env: { POOL: 'orders', VOTES: hasVoters ? 'voters' : 'jetstream', PORT: port },
    ready: '/',
    metrics: '/metrics',
  }));
  await startDashboard(deployment, flags);
  const stepDown = () => deployment.command('step-down', ...flags, '--election', 'report');
  return [stepDown, ...restarts(deployment, [...members, ...voters], flags)];
}

async function deployMap(deployment) {
  const edits = [[/maxBytes:/, 'historyBytes: 2 ** 20, $&']];
  const services = await startReplicas(deployment, 'map-service.mjs', { workload: 'onMap(map)', edits });
  return [() => saveBackup(deployment), ...(await clusterSteps(deployment, services))];
}

async function deploySqlite(deployment) {
  const sqlite = await ensureSqlite();
  recordVersions(sqliteVersions(sqlite));
  deployment.link('better-sqlite3', sqlite);
  const services = await startReplicas(deployment, 'sqlite-service.mjs', { workload: 'onSqlite(replica)' });
  return [() => saveBackup(deployment), ...(await clusterSteps(deployment, services))];
}

async function deployTenants(deployment) {
  const [directory, ports] = [join(deployment.directory, 'backups'), await freePorts(IDS.length)];
  mkdirSync(directory);
  const envOf = (id) => ({ BACKUP_DIR: directory, BACKUP_PORT: ports[IDS.indexOf(id)] });
  const services = await startReplicas(deployment, 'tenants-service.mjs', { workload: 'onHost(host)', envOf });
  async function backUp() {
    const response = await fetch(`${urlOf(ports[0])}/backup/daily`, { method: 'POST' });
    const text = await response.text();
    if (response.ok) await deployment.command('snapshot', 'verify', join(directory, 'daily'));
    else deployment.tally.failure('a backup', `status ${response.status}`, text);
    rmSync(join(directory, 'daily'), { recursive: true, force: true });
  }
  return [backUp, ...(await clusterSteps(deployment, services))];
}

async function deployKv(deployment) {
  await choosePeers(deployment);
  const ports = await freePorts(IDS.length);
  const nodes = await deployment.start('node', IDS, ({ id, port, dataDir }) => ({
    args: [
      ...[GRAFT, 'kv', ...nodeFlags(id), '--dir', dataDir, '--allow-admin', '--history-size', '1MiB'],
      ...['--serve', `${ports[IDS.indexOf(id)]}`, '--http', `${port}`],
    ],
    ...PROBES,
  }));
  await deployment.start('client', ['a'], () => ({ args: ['kv-clients.mjs', ...ports.map(urlOf)] }));
  return [() => saveBackup(deployment), ...(await clusterSteps(deployment, nodes))];
}

async function deployRun(deployment) {
  deployment.hasSchedule = true;
  await choosePeers(deployment);
  // The job finishes although a handover sends it SIGTERM, so it is never rightly repeated.
  const job = ['sh', '-c', 'trap "" TERM; sleep 0.3; echo routine job report "$GRAFT_SCHEDULED_AT"'];
  const nodes = await deployment.start('node', IDS, ({ id, port, dataDir }) => ({
    args: [
      ...[GRAFT, 'run', ...nodeFlags(id), '--log', join(dataDir, 'vote.json'), '--metrics', `${port}`],
      ...['--schedule', '* * * * * *', '--schedule-store', './schedule-store.mjs', '--', ...job],
    ],
    ready: '/metrics',
    metrics: '/metrics',
  }));
  return await clusterSteps(deployment, nodes);
}

function nodeFlags(id) {
  return [...CLUSTER, '--voters', IDS.join(), '--id', id, '--allow-step-down', '--json'];
}

/** Makes all processes and commands use HTTP or gRPC, if the run is over one of these. */
async function choosePeers(deployment) {
  if (deployment.transport === 'NATS') return;
  const [scheme, ports] = [deployment.transport.toLowerCase(), await freePorts(IDS.length)];
  deployment.env.GRAFT_PEERS = IDS.map((id, index) => `${id}=${scheme}://127.0.0.1:${ports[index]}`).join();
  delete deployment.env.NATS_URL;
}

/** The edits that make an example use the project's Prometheus client, and call a function of app/workload.mjs. */
function withWorkload(call) {
  return [
    [/from '@prometheus-io\/client';/, "from 'prom-client'; import * as workload from './workload.mjs';"],
    [/^stop = /m, `workload.${call};\n$&`],
  ];
}

async function startExample(deployment, example, { workload, edits = [], envOf }) {
  await choosePeers(deployment);
  const driver = [/new NatsRpcDriver\(.*\)/, 'await workload.driver()'];
  deployment.edit(example, [...withWorkload(workload), driver, ...edits]);
  return await deployment.start('service', IDS, async ({ id, port, dataDir }) => ({
    args: [example],
    env: {
      ...{ CLUSTER: CLUSTER[1], NODE_ID: id, VOTERS: IDS.join(), DATA_DIR: dataDir, LOG: join(dataDir, 'vote.json') },
      ...{ PORT: port, HANDOVER_PORT: await freePort(), ...envOf?.(id) },
    },
    ...PROBES,
  }));
}

/** Their logs are compacted early, so that the disk and the caches reach their bounds within the first third of a run. */
async function startReplicas(deployment, example, { edits = [], ...options }) {
  const compaction = [/join: true,/, 'snapshotAfterBytes: 2 ** 18,'];
  const founding = [/directory: `/, "initialClusterState: 'new', $&"];
  const services = await startExample(deployment, example, { ...options, edits: [compaction, founding, ...edits] });
  for (const service of services) {
    deployment.repeat('a visit', 200, async () => {
      const count = await service.request('/visits', { method: 'POST' });
      if (count !== undefined) deployment.tally.job('visits', Number(count));
    });
  }
  return services;
}

/** Leadership would otherwise stay on the first service, and no leader would be restarted. */
async function clusterSteps(deployment, services) {
  await startDashboard(deployment, CLUSTER);
  return [() => deployment.command('step-down', ...CLUSTER), ...restarts(deployment, services, CLUSTER)];
}

function restarts(deployment, services, statusFlags) {
  return services
    .filter(({ isPermanent }) => !isPermanent)
    .map((service) => async () => {
      await service.restart();
      await deployment.untilHealthy(statusFlags);
    });
}

function saveBackup(deployment) {
  return deployment.command('snapshot', 'save', 'daily.snapshot', ...CLUSTER);
}

/** Waits until the cluster is healthy. A page then connects to the dashboard again and again. */
async function startDashboard(deployment, flags) {
  await deployment.untilHealthy(flags);
  const [dashboard] = await deployment.start('dashboard', ['a'], ({ port }) => ({
    args: [GRAFT, 'dashboard', ...flags, '--listen', `${port}`, '--json'],
    ready: '/',
  }));
  deployment.repeat('a page', 100, async () => {
    const { ok, status, body } = await fetch(`${urlOf(dashboard.port)}/snapshot`);
    await sleep(1_000);
    await body.cancel();
    if (!ok) throw new Error(`status ${status}`);
  });
}
