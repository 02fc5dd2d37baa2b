// The leader runs a job every minute, and every instance reports who leads.
//
// It runs in the StatefulSet of deploy/kubernetes/reports.yaml if you remove the `preStop` hook. If startup blocks the
// event loop (`EVENT_LOOP_BLOCKED`), use `timings: 'relaxed'`.
import Fastify from 'fastify';
import { NatsRpcDriver } from 'graft-election/nats';
import { fastifyElection } from './fastify-election.js';
import { polling } from './polling.js';

const { NODE_ID: id = 'a', VOTERS = 'a,b,c', LOG = `./graft-${id}.vote` } = process.env;
const { NATS_URL: servers = 'nats://127.0.0.1:4222', PORT = '3000' } = process.env;

const app = Fastify({ logger: true });
app.register(fastifyElection, {
  node: {
    cluster: { name: 'reports', voters: VOTERS.split(',') },
    id,
    rpc: new NatsRpcDriver({ servers }),
    log: LOG,
  },
  work: polling(60_000, async ({ token }) => {
    app.log.info(`reports are sent with token ${token}`); // your work here
  }),
});
app.get('/leader', async () => ({ leader: app.election.node?.leader ?? null }));
// For the probes of Kubernetes.
const isAlive = () => app.election.node?.state !== 'CLOSED';
app.get('/ready', async (_request, reply) => reply.code(app.election.hasSeenLeader && isAlive() ? 200 : 503).send());
app.get('/alive', async (_request, reply) => reply.code(isAlive() ? 200 : 503).send());

process.on('SIGTERM', () => app.close());
app.listen({ port: Number(PORT), host: '::' }); // on a kernel without IPv6, '0.0.0.0'
