import type { SnapshotStream } from '../base/backups.js';
import { GraftError } from '../base/errors.js';
import { describe, type NodeId, parseNodeId } from '../base/names.js';
import { invalidOption } from '../base/options.js';
import type { JsonObject } from '../transport/json.js';
import type { AdminReply } from '../transport/rpc-driver.js';
import type { Backups, SnapshotOptions } from './backups.js';
import type { HostFront } from './hosting.js';
import type { ReplicaMembers } from './members.js';

/** The parts of a replica that requests from outside can use. */
export interface Administered {
  readonly settings: { readonly id: NodeId };
  readonly backups: Backups;
  readonly members: ReplicaMembers;
  /** Given if the replica is the catalogue of a host. */
  readonly host?: Pick<HostFront, 'backups'> | undefined;
}

/** Performs an administrative request (transport/control/admin.ts). `args` is unchecked JSON. */
export async function administer(
  replica: Administered,
  op: string,
  args: JsonObject,
  signal: AbortSignal,
): Promise<AdminReply> {
  const { settings, members } = replica;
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
      const [group, stale] = [args['group'], args['stale'] === true];
      // The status of a host does not show this for a group.
      const filling = stale && typeof group === 'string' && { isFilling: replica.host?.backups()?.isFilling(group) };
      const stream = await snapshot(replica, group, { stale, signal });
      const { bytes, index, term, unappliedEntries } = stream;
      return { result: { bytes, index, term, unappliedEntries, ...filling }, stream };
    }
    default:
      throw new GraftError('INVALID_OPTION', `replica ${settings.id} does not know the request ${describe(op)}`);
  }
}

/** A host never serves its catalogue, which would pass for a backup of its groups and has none of their data. */
async function snapshot(replica: Administered, group: unknown, options: SnapshotOptions): Promise<SnapshotStream> {
  const { settings, backups, host } = replica;
  if (host === undefined && group === undefined) return await backups.create(options);
  if (host === undefined) throw invalidOption('group', group, `leave it out, since ${settings.id} is a single replica`);
  if (group === undefined) {
    const text = `${settings.id} is a host of many groups: name one with --group or the option group`;
    throw new GraftError('INVALID_OPTION', `${text}, or back up all of them with host.backup(directory)`);
  }
  const groups = host.backups();
  if (groups === undefined) throw new GraftError('BUSY', `host ${settings.id} is starting: try again`);
  return await groups.snapshot(parseText('group', group), options);
}

function parseRole(role: unknown): 'voter' | 'learner' {
  if (role === 'voter' || role === 'learner') return role;
  throw invalidOption('role', role, "give 'voter' or 'learner'");
}

function parseText(name: string, value: unknown): string {
  if (typeof value === 'string') return value;
  throw invalidOption(name, value, 'give a string');
}
