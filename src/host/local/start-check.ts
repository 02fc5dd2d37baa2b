import { GraftError, type GraftErrorCode } from '../../base/errors.ts';
import type { StartedOptions } from '../../replica/environment.ts';
import {
  isPersistent,
  type PersistentStateMachine,
} from '../../replica/machine/persistent/persistent-state-machine.ts';
import type { GroupOptions, HostOptions } from '../options.ts';

/**
 * The options on which the host's rules rely. With longer timings than the host's, for example, a group's lease would
 * outlast the promise of a beat, and two replicas could lead.
 */
const FIXED = ['id', 'cluster', 'storage', 'timings', 'clock', 'join', 'role', 'rejoin'] as const;
/** How a replica rejects options that did not come from a host. Their usual advice would mislead here. */
const WITHOUT_OPTIONS: ReadonlySet<GraftErrorCode> = new Set(['INVALID_CLUSTER', 'INVALID_ID', 'MISSING_DRIVER']);
export const DATABASES_GUIDE = 'docs/guide/group-databases.md';
const ADVICE = 'write (options) => Replica.start({ ...options, machine: new Machine() })';

export interface StartContext extends Pick<HostOptions, 'deleteDatabase'> {
  /** The state machines that this host's replicas have had. */
  readonly usedMachines: WeakSet<object>;
}

/** Checks one call of the user's `start` function (docs/internals/groups.md, rule G1, ordinary replicas). */
export class StartCheck {
  /** Set once options have passed the check. A machine in memory is left out, so that its state can be freed. */
  accepted: { readonly persistent: PersistentStateMachine<unknown, unknown> | undefined } | undefined;
  readonly #given: GroupOptions;
  readonly #host: StartContext;

  constructor(given: GroupOptions, host: StartContext) {
    this.#given = given;
    this.#host = host;
  }

  /** @throws GraftError `INVALID_OPTION`. */
  checkOptions(options: StartedOptions): void {
    const changed = FIXED.find((name) => options[name] !== this.#given[name]);
    if (changed !== undefined) throw wrongStart(`has changed or left out ${changed}, which the host sets`);
    const { machine } = options;
    // The replica rejects anything else.
    if (typeof machine !== 'object' || machine === null) return;
    if (this.#host.usedMachines.has(machine)) {
      const text = 'start() has used one machine twice, which would mix the states of two replicas';
      throw new GraftError('INVALID_OPTION', `${text}: create a new one in each call`);
    }
    if (isPersistent(machine) && this.#host.deleteDatabase === undefined) {
      const text = 'deleteDatabase is missing, so the database of a removed group would stay for ever';
      const advice = `give the host a function that deletes it, or () => {} to keep the files (${DATABASES_GUIDE})`;
      throw new GraftError('INVALID_OPTION', `${text}: ${advice}`);
    }
    this.#host.usedMachines.add(machine);
    this.accepted = { persistent: isPersistent(machine) ? machine : undefined };
  }
}

/** Returns the error to show for one that `start` has thrown. */
export function explainStartFailure(cause: unknown): unknown {
  if (!(cause instanceof GraftError && WITHOUT_OPTIONS.has(cause.code))) return cause;
  return wrongStart('has not passed on its options', cause);
}

export function wrongStart(what: string, cause?: GraftError): GraftError {
  return new GraftError('INVALID_OPTION', `start() ${what}: ${ADVICE}`, cause && { cause });
}
