import type { SnapshotStream } from '../base/backups.ts';
import { GraftError } from '../base/errors.ts';
import type { JsonObject } from '../base/json.ts';
import { describe, type NodeId, parseNodeId } from '../base/names.ts';
import { invalidOption } from '../base/options.ts';
import type { AdminReply } from '../election/rpc-driver.ts';
import type { Backups, SnapshotOptions } from './backup/backups.ts';
import type { ReplicaMembers } from './requests/members.ts';

/** The requests that only a host serves. `args` is unchecked JSON. */
export interface AdministeredGroups {
  list(signal: AbortSignal): Promise<AdminReply>;
  show(args: JsonObject, signal: AbortSignal): Promise<AdminReply>;
  move(args: JsonObject, signal: AbortSignal): Promise<AdminReply>;
}

/** The parts of a replica that requests from outside can use. */
export interface Administered {
  readonly settings: { readonly id: NodeId };
  readonly members: ReplicaMembers;
  readonly groups?: AdministeredGroups;
  /** @param group unchecked, and undefined if the request names none. */
  snapshot(
    group: unknown,
    options: SnapshotOptions,
  ): Promise<{ readonly stream: SnapshotStream; readonly isFilling?: boolean }>;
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
      const { stream, ...filling } = await replica.snapshot(args['group'], { stale: args['stale'] === true, signal });
      const { bytes, index, term, unappliedEntries } = stream;
      return { result: { bytes, index, term, unappliedEntries, ...filling }, stream };
    }
    case 'groups.list':
      return await groupsOf(replica).list(signal);
    case 'groups.show':
      return await groupsOf(replica).show(args, signal);
    case 'groups.move':
      return await groupsOf(replica).move(args, signal);
    default:
      throw new GraftError('INVALID_OPTION', `replica ${settings.id} does not know the request ${describe(op)}`);
  }
}

/** Serves the requests to a single replica. */
export function administeredReplica({
  settings,
  members,
  backups,
}: Omit<Administered, 'snapshot'> & { readonly backups: Backups }): Administered {
  return {
    settings,
    members,
    async snapshot(group, options) {
      if (group !== undefined)
        throw invalidOption('group', group, `leave it out, since ${settings.id} is a single replica`);
      return { stream: await backups.create(options) };
    },
  };
}

function groupsOf({ groups, settings }: Administered): AdministeredGroups {
  if (groups !== undefined) return groups;
  throw new GraftError('INVALID_OPTION', `${settings.id} is a single replica, and has no groups: ask a ReplicaHost`);
}

function parseRole(role: unknown): 'voter' | 'learner' {
  if (role === 'voter' || role === 'learner') return role;
  throw invalidOption('role', role, "give 'voter' or 'learner'");
}

function parseText(name: string, value: unknown): string {
  if (typeof value === 'string') return value;
  throw invalidOption(name, value, 'give a string');
}
