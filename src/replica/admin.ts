import { GraftError } from '../base/errors.js';
import { describe, type NodeId } from '../base/names.js';
import type { JsonObject } from '../transport/json.js';
import type { AdminReply } from '../transport/rpc-driver.js';
import type { Backups } from './backups.js';

/** The parts of a replica that requests from outside can use. */
interface Administered {
  readonly settings: { readonly id: NodeId };
  readonly backups: Backups;
}

/** Performs an administrative request (transport/control/admin.ts). `args` is unchecked JSON. */
export async function administer(
  { settings, backups }: Administered,
  op: string,
  args: JsonObject,
  signal: AbortSignal,
): Promise<AdminReply> {
  switch (op) {
    case 'snapshot': {
      const stream = await backups.create({ stale: args['stale'] === true, signal });
      const { bytes, index, term, unappliedEntries } = stream;
      return { result: { bytes, index, term, unappliedEntries }, stream };
    }
    default:
      throw new GraftError('INVALID_OPTION', `replica ${settings.id} does not know the request ${describe(op)}`);
  }
}
