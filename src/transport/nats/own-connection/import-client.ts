import { GraftError } from '../../../base/errors.ts';
import { importFailure, isNotInstalled } from '../../../base/optional-packages.ts';

/** In order of preference. */
const CLIENTS = ['nats', '@nats-io/transport-node'] as const;

type ClientName = (typeof CLIENTS)[number];

/** Replaces `import` in tests. */
export type ImportClient = (name: string) => Promise<unknown>;

export interface NatsClient {
  readonly name: string;
  readonly module: object;
}

/** @throws GraftError `DRIVER_FAILED` when no client is installed, or when it does not load. */
export async function findNatsClient(importClient?: ImportClient): Promise<NatsClient> {
  for (const name of CLIENTS) {
    const module = await importUnlessMissing(name, importClient);
    if (module !== undefined) return { name, module };
  }
  throw new GraftError(
    'DRIVER_FAILED',
    `no NATS client is installed: npm install ${CLIENTS[0]} (or ${CLIENTS[1]}), or give the driver an open connection`,
  );
}

async function importUnlessMissing(name: ClientName, importClient?: ImportClient): Promise<object | undefined> {
  try {
    let client: unknown;
    // Written as literals so that bundlers can follow them.
    if (importClient !== undefined) client = await importClient(name);
    else if (name === 'nats') client = await import('nats' as string);
    else client = await import('@nats-io/transport-node' as string);
    return typeof client === 'object' && client !== null ? client : {};
  } catch (cause) {
    if (isNotInstalled(name, cause)) return undefined;
    throw importFailure('DRIVER_FAILED', 'the NATS client', name, cause);
  }
}
