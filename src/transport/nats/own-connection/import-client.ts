import { causeText, GraftError, isError } from '../../../base/errors.js';
import { describe } from '../../../base/names.js';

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
    // Bundlers include a package if its name is a literal in an `import`, and accept that it is missing if the `import`
    // is awaited inside a `try`. Compiled, these names are plain literals. `as string` keeps TypeScript from looking
    // for the packages' types, which need not be installed.
    if (importClient !== undefined) client = await importClient(name);
    else if (name === 'nats') client = await import('nats' as string);
    else client = await import('@nats-io/transport-node' as string);
    return typeof client === 'object' && client !== null ? client : {};
  } catch (error) {
    // Only a missing client package counts as not installed. A client that is installed and broken is an error.
    if (isMissing(error, name)) return undefined;
    throw new GraftError('DRIVER_FAILED', `the NATS client ${describe(name)} does not load: ${causeText(error)}`, {
      cause: error,
    });
  }
}

function isMissing(error: unknown, name: string): boolean {
  return (
    isError(error) &&
    'code' in error &&
    (error.code === 'ERR_MODULE_NOT_FOUND' || error.code === 'MODULE_NOT_FOUND') &&
    error.message.includes(`'${name}'`)
  );
}
