import { GraftError } from '../base/errors.js';
import { describe, type NodeId, parseNodeId } from '../base/names.js';
import { invalidOption } from '../base/options.js';
import type { JsonObject } from '../transport/json.js';
import type { AdminReply } from '../transport/rpc-driver.js';
import type { Backups } from './backups.js';
import type { ReplicaMembers } from './members.js';

/** The parts of a replica that requests from outside can use. */
export interface Administered {
  readonly settings: { readonly id: NodeId };
  readonly backups: Backups;
  readonly members: ReplicaMembers;
}

/** Performs an administrative request (transport/control/admin.ts). `args` is unchecked JSON. */
export async function administer(
  { settings, backups, members }: Administered,
  op: string,
  args: JsonObject,
  signal: AbortSignal,
): Promise<AdminReply> {
  const { id, ids, role, address } = args;
  switch (op) {
    case 'members.add':
      await members.add(parseNodeId(id), {
        role: role === undefined ? undefined : parseRole(role),
        address: address === undefined ? undefined : parseText('address', address),
        signal,
      });
      return {};
    case 'members.update':
      await members.update(parseNodeId(id), { address: parseText('address', address), signal });
      return {};
    case 'members.promote':
      await members.promote(parseNodeId(id), { signal });
      return {};
    case 'members.demote':
      await members.demote(parseNodeId(id), { signal });
      return {};
    case 'members.remove':
      if (!Array.isArray(ids)) throw invalidOption('ids', ids, 'give a list of ids');
      await members.remove(...ids.map((each) => parseNodeId(each)));
      return {};
    case 'snapshot': {
      const stream = await backups.create({ stale: args['stale'] === true, signal });
      const { bytes, index, term, unappliedEntries } = stream;
      return { result: { bytes, index, term, unappliedEntries }, stream };
    }
    default:
      throw new GraftError('INVALID_OPTION', `replica ${settings.id} does not know the request ${describe(op)}`);
  }
}

function parseRole(role: unknown): 'voter' | 'learner' {
  if (role === 'voter' || role === 'learner') return role;
  throw invalidOption('role', role, "give 'voter' or 'learner'");
}

function parseText(name: string, value: unknown): string {
  if (typeof value === 'string') return value;
  throw invalidOption(name, value, 'give a string');
}
