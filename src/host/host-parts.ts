import { GraftError } from '../base/errors.ts';
import type { NodeId } from '../base/names.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Waiting } from '../runtime/timeouts.ts';
import type { HostDisk } from './capacity/host-disk.ts';
import type { HostLimits } from './capacity/host-limits.ts';
import type { Catalogue } from './catalogue/catalogue.ts';
import type { LiveFacts } from './catalogue/live-facts.ts';
import type { Reconciler } from './catalogue/reconciler.ts';
import type { LocalGroups } from './local/local-groups.ts';
import type { HostSettings } from './options.ts';

/** The parts of a host that its calls work on. A call checks the facts, proposes a command, and waits for a condition. */
export interface HostParts<Group> {
  readonly id: NodeId;
  readonly settings: HostSettings;
  readonly clock: Clock;
  readonly catalogue: Catalogue;
  readonly facts: LiveFacts;
  readonly reconciler: Reconciler;
  readonly groups: LocalGroups<Group>;
  readonly limits: Pick<HostLimits, 'clientRequests' | 'heaps' | 'load'>;
  readonly disk: HostDisk;
  readonly isOpen: boolean;
}

/** @throws GraftError `NODE_CLOSED`. */
export function assertOpen({ id, isOpen }: Pick<HostParts<unknown>, 'id' | 'isOpen'>, call: string): void {
  if (!isOpen) throw new GraftError('NODE_CLOSED', `${call} was called on host ${id}, which is closed or closing`);
}

/** For an operation that is stored in the catalogue, and so outlasts its call. */
export function closedDuring(id: NodeId, operation: string): GraftError {
  const text = `host ${id} has closed during ${operation}`;
  return new GraftError('OUTCOME_UNKNOWN', `${text}, which is not cancelled: graft status shows how far it is`);
}

/** The time in which a leader is elected, and hosts notice each other's start or death. */
export function settlingMs({ catalogue }: HostSettings): number {
  return 2 * catalogue.settings.timings.electionTimeoutMaxMs;
}

/** How long a call waits for something that it can do without. With relaxed timings, {@link settlingMs} exceeds its timeout. */
export function optionalWaitMs(settings: HostSettings): number {
  return Math.min(settlingMs(settings), settings.catalogue.timeoutMs / 2);
}

/** How long a call may wait for its admission on the host that serves it. The caller needs time to try other hosts. */
export function admissionWaitMs({ catalogue }: HostSettings): number {
  return catalogue.timeoutMs / 4;
}

/** Waits until a host that was stopped just before this call no longer counts as reachable. */
export async function confirmReachability<Group>(host: HostParts<Group>, { signal }: Waiting = {}): Promise<void> {
  const sinceMs = host.clock.nowMs();
  await host.reconciler.until(undefined, () => host.facts.isConfirmedSince(sinceMs), {
    signal,
    timeoutMs: settlingMs(host.settings),
  });
}

/** Returns the result of `refusal` unless that passes soon, as it does if a host has only just been started. */
export async function lastingRefusal<Group>(
  host: HostParts<Group>,
  refusal: () => GraftError | undefined,
  { signal }: Waiting = {},
): Promise<GraftError | undefined> {
  await host.reconciler.until(undefined, () => refusal() === undefined, {
    signal,
    timeoutMs: settlingMs(host.settings),
  });
  return refusal();
}
