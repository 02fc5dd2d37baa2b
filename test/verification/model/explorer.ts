import type { Step, Visit } from './cluster.ts';
import { areEqual, StateStore } from './state-store.ts';
import type { Watcher } from './watcher.ts';

/** What can be explored: states that are whole numbers, and the steps between them. */
export interface Explorable {
  /** How many whole numbers one state is. */
  readonly words: number;
  /** Steps from the first state at most. Default: as many as it takes until nothing new is found. */
  readonly mostSteps: number | undefined;
  /** Steps that the bounds cut off, and steps taken without a message that the bounds cut off. */
  readonly cutOff: number;
  readonly cutShort: number;
  /**
   * The word that numbers the set of messages in flight. States of one depth with the same set are explored together, since
   * they read the same table entries and lead to the same states, which then stay in the processor's cache.
   */
  readonly flightsWord?: number;
  first(): Uint32Array;
  /** Turns a state into the one that stands for all that it is the same as. */
  settle(state: Uint32Array): void;
  visitSteps(state: Uint32Array, visit: Visit): void;
  /** What a state as a whole breaks, in words. */
  violationIn(state: Uint32Array): string | undefined;
  stateAfter(state: Uint32Array, step: Step): Uint32Array;
}

/** When to stop before the end. */
export interface Limits {
  readonly states?: number;
  /** Called now and then. */
  readonly onProgress?: (found: Found) => void;
  /** Asked of every state: a text says why no leader can come from it. */
  readonly stuckIn?: (state: Uint32Array) => string | undefined;
  readonly watchers?: readonly Watcher[];
}

export interface Found {
  /** Distinct states. */
  readonly states: number;
  /** States whose steps were all taken. */
  readonly explored: number;
  readonly transitions: number;
  /** Steps from the first state to the farthest that was looked at. */
  readonly depth: number;
}

export interface Exploration extends Found {
  /** Every state within the bounds was found. */
  readonly complete: boolean;
  readonly violation: Violation | undefined;
  readonly storeBytes: number;
}

/** A run to a broken invariant, or to where no leader can come any more. */
export type Harm = 'broken' | 'stuck';

/** A shortest run to a harm. */
export interface Violation {
  readonly harm: Harm;
  readonly text: string;
  readonly steps: readonly Step[];
}

const PROGRESS_EVERY = 1 << 17;

/** Looks at every state of the cluster, nearest first, until one breaks an invariant. */
export function explore(cluster: Explorable, limits: Limits = {}): Exploration {
  const { stuckIn, watchers = [] } = limits;
  const stepWatchers = watchers.filter((watcher) => watcher.stepped !== undefined);
  const store = new StateStore(cluster.words);
  const most = limits.states ?? Number.POSITIVE_INFINITY;
  const mostSteps = cluster.mostSteps ?? Number.POSITIVE_INFINITY;
  const state = cluster.first();
  let transitions = 0;
  let depth = 0;
  let explored = 0;
  let layerStart = 0;
  let layer: Uint32Array = Uint32Array.of(0);
  let harmed: Harmed | undefined;

  const find = (found: Uint32Array, index: number) => {
    for (const watcher of watchers) watcher.found?.(found, index);
    const broken = cluster.violationIn(found);
    if (broken !== undefined) harmed = { harm: 'broken', text: broken, parent: index, last: undefined };
    const stuck = broken === undefined ? stuckIn?.(found) : undefined;
    if (stuck !== undefined) harmed = { harm: 'stuck', text: stuck, parent: index, last: undefined };
  };
  cluster.settle(state);
  find(state, store.add(state, 0));

  let index = 0;
  const visit = (next: Uint32Array, step: Step, broken: string | undefined) => {
    transitions += 1;
    if (harmed !== undefined) return;
    if (broken !== undefined) {
      harmed = { harm: 'broken', text: broken, parent: index, last: { ...step } };
      return;
    }
    const known = store.size;
    let to = index;
    // Many steps change nothing, such as a repeated request whose answer is still in flight.
    if (!areEqual(next, state)) {
      cluster.settle(next);
      to = store.add(next, index);
    }
    for (const watcher of stepWatchers) watcher.stepped?.(index, to, step, state);
    if (to === known) find(next, to);
  };
  for (; harmed === undefined && explored < store.size && store.size < most; explored++) {
    if (explored === layerStart + layer.length) {
      depth += 1;
      if (depth === mostSteps) break;
      layerStart = explored;
      layer = store.indexesFrom(layerStart, cluster.flightsWord);
    }
    index = layer[explored - layerStart] ?? 0;
    store.read(index, state);
    const cutBefore = cluster.cutOff + cluster.cutShort;
    cluster.visitSteps(state, visit);
    const isCut = cluster.cutOff + cluster.cutShort > cutBefore;
    for (const watcher of watchers) watcher.explored?.(index, isCut);
    if (explored % PROGRESS_EVERY === 0) limits.onProgress?.({ states: store.size, explored, transitions, depth });
  }
  // All steps of a state that was not explored count as cut off.
  for (let at = explored; harmed === undefined && at < store.size; at++) {
    for (const watcher of watchers) watcher.explored?.(layer[at - layerStart] ?? at, true);
  }
  for (const watcher of harmed === undefined ? watchers : []) {
    const end = watcher.atEnd?.();
    if (end !== undefined) harmed ??= { harm: 'stuck', text: end.text, parent: end.index, last: undefined };
  }

  return {
    states: store.size,
    explored,
    transitions,
    depth,
    complete: harmed === undefined && (explored === store.size || depth === mostSteps),
    violation: harmed && retrace(cluster, store, harmed),
    storeBytes: store.bytes,
  };
}

/** Where the harm is: in a stored state, or one more step from it. */
interface Harmed {
  readonly harm: Harm;
  readonly text: string;
  readonly parent: number;
  readonly last: Step | undefined;
}

/**
 * The steps that lead there, in the names of a run that really begins at the first state: stored states stand for all
 * that differ from them in who is who.
 */
function retrace(cluster: Explorable, store: StateStore, { harm, text, parent, last }: Harmed): Violation {
  const path: number[] = [];
  for (let at = parent; at !== 0; at = store.parentOf(at)) path.unshift(at);
  const steps: Step[] = [];
  const target = new Uint32Array(cluster.words);
  let state = cluster.first();
  let brokenText: string | undefined;
  const go = (isWanted: (next: Uint32Array, broken: string | undefined) => boolean) => {
    let chosen: Step | undefined;
    cluster.visitSteps(state, (next, step, broken) => {
      if (chosen !== undefined) return;
      const settled = next.slice();
      cluster.settle(settled);
      if (!isWanted(settled, broken)) return;
      chosen = { ...step };
      brokenText = broken;
    });
    if (chosen === undefined) throw new Error('a state has lost the step that led to it');
    steps.push(chosen);
    state = cluster.stateAfter(state, chosen);
  };
  for (const at of path) {
    store.read(at, target);
    go((next, broken) => broken === undefined && areEqual(next, target));
  }
  if (last !== undefined) go((_, broken) => broken !== undefined);
  return { harm, text: brokenText ?? cluster.violationIn(state) ?? text, steps };
}
