// Needs the packages fastify and fastify-plugin. fastify-service.ts shows how to register it.
import fastifyPlugin from 'fastify-plugin';
import { Node, type NodeOptions, type Work } from 'graft-election';

declare module 'fastify' {
  interface FastifyInstance {
    /**
     * `hasSeenLeader` is for readiness, so that a rollout waits until a restarted voter has reached the others.
     * It stays true, because nobody leads while the work fails on every node, or while NATS is down.
     */
    election: { readonly node: Node | undefined; readonly hasSeenLeader: boolean };
  }
}

/** Takes part in an election while the server listens, and runs `work` while this instance leads. */
export const fastifyElection = fastifyPlugin<{ readonly node: NodeOptions; readonly work: Work }>(
  async (app, { node: options, work }) => {
    const election: { node: Node | undefined; hasSeenLeader: boolean } = { node: undefined, hasSeenLeader: false };
    const closing = new AbortController();
    app.decorate('election', election);
    app.addHook('onListen', async () => {
      try {
        const node = await Node.start({ logger: app.log, ...options, signal: closing.signal });
        election.node = node;
        election.hasSeenLeader = node.leader !== undefined;
        node.on('leaderChange', ({ leader }) => {
          election.hasSeenLeader ||= leader !== undefined;
        });
        void node.lead(work, { retry: true });
      } catch (error) {
        if (closing.signal.aborted) return;
        // Fastify would log it and keep serving, and this instance would never lead.
        app.log.fatal(error);
        process.exitCode = 1;
        void app.close();
      }
    });
    // Runs before the `onClose` hooks of other plugins, because the work may still need their connections.
    app.addHook('preClose', async () => {
      closing.abort(); // a node that is still starting would otherwise lead afterwards
      await election.node?.close();
    });
  },
);
