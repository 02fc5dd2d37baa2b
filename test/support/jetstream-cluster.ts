import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { connect, type NatsConnection } from 'nats';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { ReservedPorts } from '../../scripts/harness/ports.mjs';
import { ensureNatsServer, FOR_JETSTREAM_CLUSTERS } from '../../scripts/install/ensure-nats-server.mjs';

const READY_LIMIT_MS = 60_000;

/** What JetStream says of a stream. */
export interface StreamInfo {
  readonly config: Readonly<Record<string, unknown>>;
  readonly state: {
    readonly messages: number;
    readonly subjects?: Readonly<Record<string, number>>;
  };
  readonly cluster?: { readonly leader?: string; readonly replicas?: readonly { readonly name: string }[] };
}

interface ClusterSettings {
  readonly count: number;
  readonly config: string;
  readonly clocks: readonly number[];
  /** Whether it needs a newer nats-server than the one that `npm test` may have found. */
  readonly isRecent: boolean;
}

/** Several real nats-servers with JetStream, or a single one. They end with the test process at the latest. */
export class JetstreamCluster implements AsyncDisposable {
  readonly servers: readonly NatsServer[];
  readonly #directory: string;
  #connection: NatsConnection | undefined;

  private constructor(servers: readonly NatsServer[], directory: string) {
    this.servers = servers;
    this.#directory = directory;
  }

  /**
   * Resolves when JetStream answers.
   * @param config is added to the configuration of each server.
   * @param clocks the seconds by which the clock of each server is ahead. Needs what `npm run test:interop` builds.
   */
  static start(count: number, config = '', clocks: readonly number[] = []): Promise<JetstreamCluster> {
    // Of older servers, a cluster may not keep a pool's votes.
    return JetstreamCluster.#start({ count, config, clocks, isRecent: count > 1 });
  }

  /**
   * As {@link start}, for tests in which several members lose their bucket. Before 2.9.15, a server crashes if one client
   * reads a stream that another is creating, so even a single server is a recent one here.
   */
  static startRecent(count: number): Promise<JetstreamCluster> {
    return JetstreamCluster.#start({ count, config: '', clocks: [], isRecent: true });
  }

  static async #start({ count, config, clocks, isRecent }: ClusterSettings): Promise<JetstreamCluster> {
    const directory = await mkdtemp(join(tmpdir(), 'graft-jetstream-'));
    await using reserved = await ReservedPorts.reserve(count);
    const ports = reserved.all;
    const found = isRecent ? (await ensureNatsServer({ atLeast: FOR_JETSTREAM_CLUSTERS })).path : undefined;
    const program = clocks.length > 0 ? process.env['GRAFT_NATS_SERVER_CLOCK'] : found;
    const routes = ports.map((port) => `nats://127.0.0.1:${port}`).join(', ');
    await Promise.all(ports.map((port) => reserved.take(port)));
    const servers = await Promise.all(
      ports.map((port, index) => {
        const name = `n${index + 1}`;
        const cluster = count === 1 ? '' : `cluster { name: test, listen: "127.0.0.1:${port}", routes: [${routes}] }\n`;
        const jetstream = `jetstream { store_dir: "${join(directory, name)}", max_file: 256M, max_mem: 64M }\n`;
        return NatsServer.start({
          ...(program !== undefined && { program }),
          env: { CLOCK_AHEAD_S: String(clocks[index] ?? 0) },
          config: `server_name: ${name}\n${jetstream}${cluster}${config}`,
        });
      }),
    );
    const started = new JetstreamCluster(servers, directory);
    await started.#untilReady();
    return started;
  }

  /** The folder in which a server keeps its streams. */
  storeOf(server: NatsServer): string {
    return join(this.#directory, `n${this.servers.indexOf(server) + 1}`);
  }

  get urls(): string[] {
    return this.servers.map(({ url }) => url);
  }

  /** Asks JetStream. @returns its answer, which may be an error. */
  async ask(subject: string, body: object = {}): Promise<Readonly<Record<string, unknown>>> {
    this.#connection ??= await connect({ servers: this.urls, maxReconnectAttempts: -1 });
    // A cluster drops requests while it elects, and those are asked again. A single server is only slow.
    const timeout = this.servers.length === 1 ? 10_000 : 2_000;
    const answer = await this.#connection.request(subject, JSON.stringify(body), { timeout });
    return answer.json();
  }

  /** Waits for JetStream to know the stream, and who leads it. */
  async stream(name: string): Promise<StreamInfo> {
    const limitMs = Date.now() + READY_LIMIT_MS;
    for (;;) {
      const info = await this.ask(`$JS.API.STREAM.INFO.${name}`, { subjects_filter: '>' }).catch(() => undefined);
      if (isStreamInfo(info) && (this.servers.length === 1 || info.cluster?.leader !== undefined)) return info;
      if (Date.now() > limitMs) throw new Error(`stream ${name} is not there: ${JSON.stringify(info)}`);
      await setTimeout(100);
    }
  }

  /** The server that leads the stream. */
  async leaderOf(stream: string): Promise<NatsServer> {
    const { cluster } = await this.stream(stream);
    const leader = this.servers[Number(cluster?.leader?.slice(1)) - 1];
    if (leader === undefined) throw new Error(`nobody leads ${stream}`);
    return leader;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#connection?.close();
    await Promise.all(this.servers.map((server) => server.stop()));
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #untilReady(): Promise<void> {
    const limitMs = Date.now() + READY_LIMIT_MS;
    for (;;) {
      const info = await this.ask('$JS.API.INFO').catch((error: Error) => ({ error: error.message }));
      if (!('error' in info)) return;
      if (Date.now() > limitMs) throw new Error(`JetStream is not ready: ${JSON.stringify(info)}`);
      await setTimeout(100);
    }
  }
}

function isStreamInfo(info: object | undefined): info is StreamInfo {
  return info !== undefined && 'config' in info && 'state' in info;
}
