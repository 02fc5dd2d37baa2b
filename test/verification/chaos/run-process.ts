import { GrpcRpcDriver } from '../../../src/transport/grpc/index.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { type NatsConnectionLike, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { isExcused } from './excuse.ts';
import { HistoryFile } from './history-file.ts';
import type { DriverSettings, ProcessSettings } from './member-settings.ts';

/** Means that every process of a run has. */
export interface ProcessTools {
  /** `undefined` on PostgreSQL, where the pool connects by itself. */
  readonly rpc: GrpcRpcDriver | HttpRpcDriver | NatsRpcDriver | undefined;
  /** The connection to NATS; `undefined` on other transports. */
  readonly connection: NatsConnectionLike | undefined;
  readonly history: HistoryFile;
}

interface Transport extends Pick<ProcessTools, 'rpc' | 'connection'> {
  readonly close: () => Promise<void>;
}

/**
 * Runs a program as a process of a run: `node PROGRAM.ts <JSON of its settings>`. SIGTERM closes the program, and then the
 * process ends by itself.
 *
 * @param start starts the program, and resolves with a function that closes it.
 */
export async function runProcess<Settings extends ProcessSettings>(
  start: (settings: Settings, tools: ProcessTools) => Promise<() => Promise<void>>,
): Promise<void> {
  const settings: Settings = JSON.parse(process.argv[2] ?? '');
  const history = new HistoryFile(settings.history);
  process.once('disconnect', die);
  try {
    const transport = await openTransport(settings.driver);
    const close = await start(settings, { ...transport, history });
    process.once('SIGTERM', async () => {
      await close();
      await transport.close();
      history.say({ kind: 'closed' });
      history.close();
      process.off('disconnect', die).disconnect();
    });
  } catch (error) {
    // An error that no fault has caused ends the process, and the run reports it.
    if (!isExcused(error)) throw error;
    history.say({ kind: 'refused', code: codeOf(error), message: String(error) });
    // The process would not end by itself, since a client that was refused may go on connecting.
    process.exit(1);
  }
}

/** Ends the process when its parent has ended, even by SIGKILL. */
function die(): void {
  process.exit(2);
}

async function openTransport(driver: DriverSettings): Promise<Transport> {
  if (driver.transport === 'postgres') return { rpc: undefined, connection: undefined, close: async () => undefined };
  if (driver.transport !== 'nats') {
    const Driver = driver.transport === 'http' ? HttpRpcDriver : GrpcRpcDriver;
    return { rpc: new Driver({ peers: driver.peers }), connection: undefined, close: async () => undefined };
  }
  const { connect } = driver.client === 'nats' ? await import('nats') : await import('@nats-io/transport-node');
  const connection = await connect({
    servers: driver.servers,
    noRandomize: true,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 250,
    pingInterval: 2_000,
    maxPingOut: 2,
  });
  return { rpc: new NatsRpcDriver(connection), connection, close: () => connection.close() };
}

export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : 'UNKNOWN';
}
