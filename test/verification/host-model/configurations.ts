import type { Operation } from './calls.ts';
import type { Fault } from './disturbances.ts';
import type { Situation } from './properties.ts';
import type { Activity } from './world.ts';

export interface HostConfiguration {
  readonly name: string;
  readonly purpose: string;
  /** Whether the planner may give up on a destination that is slow to join. */
  readonly hasStalls?: boolean;
  /** Whether hosts diagnose their failed copies and tell each other. Otherwise they behave like release 0.4. */
  readonly hasVitals?: boolean;
  /** Explores the paths of one host's databases instead of a cluster (database-paths.ts). */
  readonly hasDatabasePaths?: boolean;
  readonly hosts: number;
  /** These operations have finished in the first state. */
  readonly setup: readonly Operation[];
  /** These begin in this order, each at any step, so they overlap. */
  readonly script: readonly Operation[];
  /** The activities, of all hosts or of one, whose steps are tried in every order. */
  readonly slow: readonly (Activity | `${Activity} ${'a' | 'b' | 'c'}`)[];
  readonly faults: readonly Fault[];
  /** The limit for one run. */
  readonly mostFaults: number;
  readonly sometimes: readonly Situation[];
}

const DEFAULTS = { hosts: 3, slow: [], faults: [], mostFaults: 1 };

const ROWS: readonly (Omit<HostConfiguration, keyof typeof DEFAULTS> & Partial<HostConfiguration>)[] = [
  {
    name: 'hosts-create',
    purpose: 'a group is moved while it is being founded',
    setup: [{ kind: 'upgrade' }],
    script: [
      { kind: 'create', hosts: 'ab' },
      { kind: 'move', hosts: 'bc' },
    ],
    faults: ['crash', 'delay', 'timeout'],
    sometimes: ['copy deleted'],
  },
  {
    name: 'hosts-move-back',
    purpose: 'a group is moved and moved back',
    setup: groupOn('ab'),
    script: [
      { kind: 'move', hosts: 'bc' },
      { kind: 'move', hosts: 'ab' },
    ],
    faults: ['crash', 'delay', 'election', 'timeout'],
    sometimes: ['member rejoined', 'join denied'],
  },
  {
    name: 'hosts-move-lagging',
    purpose: 'a host lags behind three moves',
    setup: groupOn('a'),
    script: [
      { kind: 'move', hosts: 'ab' },
      { kind: 'move', hosts: 'a' },
      { kind: 'move', hosts: 'ab' },
    ],
    slow: ['apply b', 'join'],
    sometimes: ['member rejoined'],
  },
  {
    name: 'hosts-move-late-news',
    purpose: 'followers learn late of their promotion or removal',
    setup: groupOn('ab'),
    script: [
      { kind: 'move', hosts: 'bc' },
      { kind: 'move', hosts: 'ab' },
    ],
    slow: ['learn', 'tell'],
    sometimes: ['member rejoined'],
  },
  {
    name: 'hosts-move-late-changes',
    purpose: 'the cores notice changed facts late',
    setup: groupOn('a'),
    script: [{ kind: 'move', hosts: 'b' }],
    slow: ['changed a', 'changed b'],
    faults: ['delay'],
    sometimes: ['copy deleted'],
  },
  {
    name: 'hosts-move-any-order',
    purpose: 'the effects and requests of a move complete in every order',
    setup: groupOn('a'),
    script: [{ kind: 'move', hosts: 'b' }],
    slow: [
      'apply a',
      'apply b',
      'request',
      'response',
      'disk',
      'start',
      'stop',
      'timer',
      'elect',
      'commit',
      'learn',
      'join',
      'promote',
      'tell',
    ],
    sometimes: ['copy deleted'],
  },
  {
    name: 'hosts-move-failures',
    purpose: 'replicas fail, diverge or lose their copy during a move',
    setup: groupOn('ab'),
    script: [{ kind: 'move', hosts: 'abc' }],
    faults: ['failure', 'divergence', 'damage'],
    mostFaults: 2,
    sometimes: ['member replaced'],
  },
  {
    name: 'hosts-re-create',
    purpose: 'a name is removed and created again',
    setup: [{ kind: 'upgrade' }],
    script: [{ kind: 'create', hosts: 'ab' }, { kind: 'remove' }, { kind: 'create', hosts: 'bc' }],
    faults: ['crash', 'delay'],
    mostFaults: 2,
    sometimes: ['copy deleted'],
  },
  {
    name: 'hosts-namesakes',
    purpose: 'a removed group runs beside its successor',
    setup: groupOn('a'),
    script: [{ kind: 'remove' }, { kind: 'create' }],
    slow: ['apply', 'stop'],
    sometimes: ['two groups serve'],
  },
  {
    name: 'hosts-refill',
    purpose: 'a refill meets two faults',
    setup: groupOn(),
    script: [{ kind: 'refill', on: 'a' }],
    faults: ['crash', 'delay', 'timeout', 'election', 'failure', 'divergence'],
    mostFaults: 2,
    sometimes: ['diverged copy deleted', 'member rejoined', 'call refused'],
  },
  {
    name: 'hosts-refills',
    purpose: 'two hosts refill at once',
    setup: groupOn(),
    script: [
      { kind: 'refill', on: 'a' },
      { kind: 'refill', on: 'b' },
    ],
    slow: ['call'],
    faults: ['suspicion'],
    sometimes: ['refill refused', 'call refused', 'emptied applied'],
  },
  {
    name: 'hosts-refill-move',
    purpose: 'a move overtakes a refill',
    setup: groupOn(),
    script: [
      { kind: 'refill', on: 'a' },
      { kind: 'move', hosts: 'ab' },
    ],
    faults: ['delay'],
    sometimes: ['refill refused', 'emptied applied'],
  },
  {
    name: 'hosts-refill-removal',
    purpose: 'a host dies during its refill, and is removed',
    setup: groupOn(),
    script: [
      { kind: 'refill', on: 'a' },
      { kind: 'kill', hosts: 'a' },
      { kind: 'retire', hosts: 'a' },
    ],
    sometimes: ['refill applied', 'host removed'],
  },
  {
    name: 'hosts-restore',
    purpose: 'a restore replaces a group, or is aborted',
    setup: groupOn(),
    script: [{ kind: 'restore', on: 'a' }],
    faults: ['crash', 'delay', 'timeout', 'suspicion'],
    sometimes: ['commit applied', 'cancel applied'],
  },
  {
    name: 'hosts-restore-unreadable',
    purpose: 'the state machine cannot read the backup',
    setup: groupOn('ab'),
    script: [{ kind: 'restore', hosts: 'ab', on: 'a', isUnreadable: true }],
    slow: ['load'],
    faults: ['timeout'],
    sometimes: ['cancel applied'],
  },
  {
    name: 'hosts-restore-elsewhere',
    purpose: 'the restoring host is outside the target',
    setup: groupOn('ab'),
    script: [{ kind: 'restore', hosts: 'bc', on: 'a' }],
    faults: ['crash', 'election', 'failure', 'divergence'],
    sometimes: ['commit applied', 'cancel applied'],
  },
  {
    name: 'hosts-restore-death',
    purpose: 'the restoring host dies',
    setup: groupOn(),
    script: [
      { kind: 'restore', on: 'a' },
      { kind: 'kill', hosts: 'a' },
    ],
    faults: ['delay'],
    sometimes: ['commit applied', 'cancel applied'],
  },
  {
    name: 'hosts-restores',
    purpose: 'two restores and a removal compete',
    setup: groupOn('ab'),
    script: [{ kind: 'restore', hosts: 'ab', on: 'a' }, { kind: 'restore', hosts: 'bc', on: 'b' }, { kind: 'remove' }],
    sometimes: ['stage refused', 'commit applied'],
  },
  {
    name: 'hosts-restore-removal',
    purpose: 'the restoring host is removed',
    setup: groupOn('ab'),
    script: [
      { kind: 'restore', hosts: 'ab', on: 'c' },
      { kind: 'retire', hosts: 'c' },
    ],
    faults: ['delay'],
    sometimes: ['commit applied', 'host removed'],
  },
  {
    name: 'hosts-removal',
    purpose: 'a host is removed',
    setup: groupOn('abc'),
    script: [{ kind: 'retire', hosts: 'c', on: 'a' }],
    faults: ['crash', 'delay', 'timeout', 'suspicion'],
    mostFaults: 2,
    sometimes: ['host removed', 'under-replicated', 'call refused'],
  },
  {
    name: 'hosts-removal-cancelled',
    purpose: 'a removal is cancelled and repeated',
    setup: groupOn('abc'),
    script: [
      { kind: 'retire', hosts: 'c' },
      { kind: 'stay', hosts: 'c' },
      { kind: 'retire', hosts: 'c' },
    ],
    faults: ['delay', 'timeout'],
    sometimes: ['release refused', 'member rejoined'],
  },
  {
    name: 'hosts-removal-joining',
    purpose: 'a host is removed while it joins a group',
    setup: groupOn('ab'),
    script: [
      { kind: 'move', hosts: 'abc' },
      { kind: 'retire', hosts: 'c' },
    ],
    slow: ['apply c', 'join', 'commit'],
    sometimes: ['host removed', 'join denied'],
  },
  {
    name: 'hosts-removal-new-leader',
    purpose: 'a lagging host becomes the leader during a removal',
    setup: groupOn('ab'),
    script: [
      { kind: 'move', hosts: 'abc' },
      { kind: 'retire', hosts: 'c' },
    ],
    slow: ['apply b', 'stop c', 'join'],
    faults: ['election'],
    sometimes: ['host removed', 'join denied'],
  },
  {
    name: 'hosts-upgrade-move',
    purpose: 'version 2 arrives during moves',
    setup: [{ kind: 'create', hosts: 'ab' }],
    script: [{ kind: 'move', hosts: 'bc' }, { kind: 'move', hosts: 'ab' }, { kind: 'upgrade' }],
    faults: ['delay'],
    sometimes: ['report applied', 'member rejoined'],
  },
  {
    name: 'hosts-upgrade-removal',
    purpose: 'version 2 arrives during a removal',
    setup: [{ kind: 'create' }],
    script: [{ kind: 'retire', hosts: 'c' }, { kind: 'upgrade' }],
    faults: ['crash', 'delay'],
    sometimes: ['confirm applied', 'drained applied'],
  },
  {
    name: 'hosts-upgrade-restore',
    purpose: 'version 2 arrives during a restore',
    setup: [],
    script: [{ kind: 'restore', hosts: 'ab', on: 'a' }, { kind: 'upgrade' }],
    faults: ['crash', 'delay'],
    sometimes: ['publish applied', 'commit applied'],
  },
  {
    name: 'hosts-late-create',
    purpose: 'a create names a host that is removed before the command commits',
    setup: [{ kind: 'upgrade' }],
    script: [
      { kind: 'create', hosts: 'ac', on: 'a' },
      { kind: 'retire', hosts: 'c' },
    ],
    slow: ['call'],
    sometimes: ['create refused', 'create applied', 'host removed'],
  },
  {
    name: 'hosts-late-move',
    purpose: 'a move names a host that is removed before the command commits',
    setup: groupOn('ab'),
    script: [
      { kind: 'move', hosts: 'c', on: 'a' },
      { kind: 'retire', hosts: 'c' },
    ],
    slow: ['call'],
    sometimes: ['move refused', 'move applied', 'host removed'],
  },
  {
    name: 'hosts-late-restore',
    purpose: 'a restore names a host that is removed before the command commits',
    setup: groupOn('ab'),
    script: [
      { kind: 'restore', hosts: 'bc', on: 'a' },
      { kind: 'retire', hosts: 'c' },
    ],
    slow: ['call'],
    sometimes: ['stage refused', 'stage applied', 'host removed'],
  },
  {
    name: 'hosts-refill-retiring',
    purpose: 'a host refills while it is being removed',
    setup: groupOn(),
    script: [
      { kind: 'refill', on: 'c' },
      { kind: 'retire', hosts: 'c' },
    ],
    slow: ['call', 'response c'],
    sometimes: ['call refused', 'refill refused', 'refill applied', 'host removed'],
  },
  {
    name: 'hosts-refill-incoming',
    purpose: 'the new host of a move refills',
    hosts: 4,
    setup: groupOn('abc'),
    script: [
      { kind: 'move', hosts: 'abd' },
      { kind: 'refill', on: 'd' },
    ],
    slow: ['call'],
    faults: ['suspicion'],
    sometimes: ['emptied applied', 'member rejoined'],
  },
  {
    name: 'hosts-refill-promoted',
    purpose: 'the new host of a group of two refills just before its promotion',
    setup: groupOn('ab'),
    script: [
      { kind: 'move', hosts: 'bc' },
      { kind: 'refill', on: 'c' },
    ],
    slow: ['call'],
    sometimes: ['call refused'],
  },
  {
    name: 'hosts-shrink',
    purpose: 'a move drops two voters, of which one may have diverged',
    setup: groupOn(),
    script: [{ kind: 'move', hosts: 'a' }],
    faults: ['divergence', 'election', 'timeout'],
    mostFaults: 2,
    sometimes: ['diverged copy deleted'],
  },
  {
    name: 'hosts-refill-damage',
    purpose: 'another copy is lost just before a refill',
    setup: groupOn(),
    script: [{ kind: 'refill', on: 'a' }],
    faults: ['damage', 'suspicion'],
    mostFaults: 2,
    sometimes: ['member replaced', 'emptied applied'],
  },
  {
    name: 'hosts-refill-preempt',
    purpose: 'a refill gives way to another one at any step',
    setup: groupOn(),
    script: [
      { kind: 'refill', on: 'a' },
      { kind: 'preempt', on: 'b' },
      { kind: 'refill', on: 'b' },
    ],
    faults: ['crash'],
    sometimes: ['call refused', 'emptied applied'],
  },
  {
    name: 'hosts-drain',
    purpose: 'the planner replaces a host that is being removed',
    hosts: 4,
    setup: copiesOn('abc'),
    script: [{ kind: 'retire', hosts: 'c' }],
    faults: ['crash', 'timeout', 'suspicion', 'election'],
    sometimes: ['place applied', 'host removed'],
  },
  {
    name: 'hosts-drain-joining',
    purpose: 'the replacement for the only copy is removed too',
    setup: copiesOn('c'),
    script: [
      { kind: 'retire', hosts: 'c' },
      { kind: 'retire', hosts: 'b' },
    ],
    slow: ['join', 'timer a'],
    sometimes: ['place applied', 'host removed', 'join denied'],
  },
  {
    name: 'hosts-drain-stalled',
    purpose: 'the replacement for the only copy is given up while it joins',
    setup: copiesOn('c'),
    script: [{ kind: 'retire', hosts: 'c' }],
    hasStalls: true,
    slow: ['join'],
    sometimes: ['place applied', 'host removed', 'join denied'],
  },
  {
    name: 'hosts-drain-cancelled',
    purpose: 'a plan arrives after its removal was cancelled and another one has begun',
    setup: copiesOn('c'),
    script: [
      { kind: 'retire', hosts: 'c' },
      { kind: 'stay', hosts: 'c' },
      { kind: 'retire', hosts: 'b' },
    ],
    faults: ['timeout'],
    sometimes: ['place applied', 'plan ignored', 'release refused'],
  },
  {
    name: 'hosts-repair',
    purpose: "the catalogue's leader dies, and its successor replaces it",
    hosts: 4,
    setup: copiesOn('abc'),
    script: [{ kind: 'kill', hosts: 'a' }],
    faults: ['crash', 'delay', 'timeout', 'suspicion'],
    sometimes: ['place applied'],
  },
  {
    name: 'hosts-repair-unwell',
    purpose: 'a host answers while its copy has failed or diverged, and may recover during the repair',
    hosts: 4,
    hasVitals: true,
    setup: copiesOn('abc'),
    script: [],
    slow: ['start'],
    faults: ['failure', 'divergence'],
    sometimes: ['place applied', 'failed copy deleted'],
  },
  {
    name: 'hosts-repair-broken',
    purpose: 'a second copy fails before or during the replacement of the first',
    hosts: 4,
    hasVitals: true,
    setup: copiesOn('abc'),
    script: [],
    slow: ['start b', 'start c'],
    faults: ['failure'],
    mostFaults: 2,
    sometimes: ['place applied', 'failed copy deleted'],
  },
  {
    name: 'hosts-repair-refill',
    purpose: 'a host seems lost during a refill',
    hosts: 4,
    setup: copiesOn('abc'),
    script: [{ kind: 'refill', on: 'b' }],
    faults: ['suspicion'],
    slow: ['join'],
    sometimes: ['place applied', 'emptied applied'],
  },
  {
    name: 'hosts-surplus-cut',
    purpose: 'a voter of the target falls silent while the group has one voter too many',
    hosts: 4,
    setup: groupOn('abcd'),
    script: [{ kind: 'move', copies: 3 }],
    faults: ['suspicion'],
    sometimes: ['move applied', 'copy deleted'],
  },
  {
    name: 'hosts-late-plan',
    purpose: 'a plan arrives after the user has moved the group',
    setup: copiesOn('c'),
    script: [
      { kind: 'retire', hosts: 'c' },
      { kind: 'move', hosts: 'ab' },
    ],
    slow: ['request a'],
    sometimes: ['place applied', 'plan ignored'],
  },
  {
    name: 'hosts-late-choice',
    purpose: 'a candidate for a new group is removed before the command commits',
    hosts: 4,
    setup: [{ kind: 'upgrade' }],
    script: [
      { kind: 'create', copies: 3, on: 'a' },
      { kind: 'retire', hosts: 'c' },
    ],
    slow: ['call'],
    sometimes: ['place applied', 'host removed'],
  },
  {
    name: 'hosts-restore-cut-off',
    purpose: 'the host of a group with copies learns late of the restore that replaces it',
    setup: copiesOn('c'),
    script: [{ kind: 'restore', hosts: 'a', on: 'a' }],
    slow: ['apply c', 'stop c'],
    faults: ['timeout'],
    sometimes: ['stopped applied', 'commit applied', 'cancel applied'],
  },
  {
    name: 'hosts-restore-restart',
    purpose: 'the host of a replaced group with copies restarts, and is slow to reach the catalogue',
    setup: copiesOn('c'),
    script: [{ kind: 'restore', hosts: 'a', on: 'a' }],
    slow: ['apply c', 'disk c'],
    faults: ['crash'],
    sometimes: ['stopped applied', 'commit applied', 'cancel applied'],
  },
  {
    name: 'hosts-corrupt-log',
    purpose: 'a recovery drops a group with a corrupt log, and its name is used again',
    hosts: 1,
    setup: groupOn('a'),
    script: [{ kind: 'recover' }, { kind: 'create' }, { kind: 'remove' }],
    slow: ['disk'],
    faults: ['crash'],
    sometimes: ['database kept', 'database deleted'],
  },
  {
    name: 'hosts-shared-paths',
    purpose: 'three copies open and delete databases, at one path or at their own',
    hasDatabasePaths: true,
    hosts: 1,
    setup: [],
    script: [],
    sometimes: ['database kept', 'database deleted'],
  },
  {
    name: 'hosts-awaited',
    purpose: 'two calls mark a name, one withdraws and one restores, while a request creates it',
    hosts: 2,
    setup: [{ kind: 'upgrade' }],
    script: [
      { kind: 'await', on: 'a' },
      { kind: 'await', on: 'b' },
      { kind: 'withdraw', on: 'b' },
      { kind: 'create', hosts: 'b', on: 'b' },
      { kind: 'restore', hosts: 'a', on: 'a' },
    ],
    slow: ['call'],
    faults: ['timeout'],
    sometimes: ['withdraw applied', 'create applied', 'commit applied', 'cancel applied'],
  },
];

export const HOST_CONFIGURATIONS: readonly HostConfiguration[] = ROWS.map((row) => ({ ...DEFAULTS, ...row }));

export function isHostConfiguration(name: string): boolean {
  return HOST_CONFIGURATIONS.some((configuration) => configuration.name === name);
}

export function hostConfigurationNamed(name: string): HostConfiguration {
  const found = HOST_CONFIGURATIONS.find((configuration) => configuration.name === name);
  if (found === undefined) throw new Error(`there is no configuration ${name}: see --list`);
  return found;
}

/** A group with `copies`. Converting a group keeps its hosts, so a script can name them. */
function copiesOn(hosts: string): readonly Operation[] {
  return [...groupOn(hosts), { kind: 'move', copies: hosts.length }];
}

/** A group on these hosts, or on all, in a catalogue of version 2. */
function groupOn(hosts?: string): readonly Operation[] {
  return [{ kind: 'upgrade' }, { kind: 'create', ...(hosts && { hosts }) }];
}
