import { setTimeout as sleep } from 'node:timers/promises';
import { nowUs } from '../processes/clock.ts';
import { type Action, type Fault, LEADER, type Place } from './fault.ts';
import { type Line, waysOf } from './network.ts';
import type { PlayedFault } from './record.ts';
import type { Stage } from './stage.ts';
import type { Supervisor } from './supervisor.ts';

/** Where a fault has hit, and what ends it; or why it could not. */
export type Hit =
  | { readonly on: string; readonly to?: string; readonly sinceUs?: number; readonly undo: () => unknown }
  | { readonly on: string; readonly skipped: string };

/** Waits for the fault's start, does it, waits for its end, undoes it. An aborted signal skips the waiting. */
export async function play(stage: Stage, fault: Fault, { beganUs, signal }: Timing): Promise<PlayedFault> {
  await until(beganUs + fault.startMs * 1000, signal);
  const fromUs = nowUs();
  const hit = signal.aborted
    ? { on: '', skipped: 'the run was broken off' }
    : await strike(stage, fault.action, signal);
  if (!('skipped' in hit)) {
    // A change of members may have waited for earlier ones.
    await until((hit.sinceUs ?? fromUs) + fault.durationMs * 1000, signal);
    await hit.undo();
  }
  return {
    fault,
    on: hit.on,
    to: 'to' in hit ? hit.to : undefined,
    fromUs,
    untilUs: nowUs(),
    skipped: 'skipped' in hit ? hit.skipped : undefined,
  };
}

export interface Timing {
  /** What the faults' starts count from. */
  readonly beganUs: number;
  readonly signal: AbortSignal;
}

async function until(atUs: number, signal: AbortSignal): Promise<void> {
  await sleep(Math.max(0, (atUs - nowUs()) / 1000), undefined, { signal }).catch(() => undefined);
}

async function strike(stage: Stage, action: Action, signal: AbortSignal): Promise<Hit> {
  switch (action.kind) {
    case 'kill':
    case 'terminate': {
      const member = memberOf(stage, action.member);
      if (member.isOff) return { on: member.id, skipped: 'it was no voter then' };
      return { on: member.id, undo: member.bringDown(action.kind) };
    }
    case 'pause': {
      const { id, current } = memberOf(stage, action.member);
      return current === undefined ? { on: id, skipped: 'it was gone' } : { on: id, undo: current.pause() };
    }
    case 'diskFull':
      return { on: stage.cast.diskMember, undo: await stage.disk.fill() };
    case 'diskLost':
    case 'memberAdded':
    case 'memberRemoved':
    case 'memberDied':
    case 'memberDemoted':
      return await stage.replicas.change(action, signal);
    case 'clockStep': {
      const on = stage.cast.clockMember;
      return stage.clock.canStep ? { on, undo: stage.clock.step(action.offsetS) } : { on, skipped: 'no libfaketime' };
    }
    case 'serverKill':
    case 'serverFreeze':
    case 'serverRestart':
    case 'backendsTerminated':
      return await strikeServer(stage, action);
    case 'voterUpdate':
      return updateVoters(stage);
    case 'voterReplaced':
    case 'voterMoved':
    case 'votersResized':
      return await stage.voters.change(action, signal);
    case 'cut': {
      const { lines, ...where } = at(stage, action.place);
      return { ...where, undo: together(lines.map(({ link }) => link.cut())) };
    }
    case 'silence':
    case 'delay':
    case 'throttle': {
      const { lines, ...where } = at(stage, action.place);
      return { ...where, undo: together(waysOf(lines, action.direction).map((way) => way.add(action))) };
    }
  }
}

/** The longest wait for one voter. Other faults may keep it from being in step. */
const IN_STEP_LIMIT_MS = 3000;

/** Begins the update, which goes on by itself. The end of the fault waits for it. */
function updateVoters({ voters: { seated }, members }: Stage): Hit {
  const update = async (): Promise<void> => {
    for (const id of seated) {
      const voter = members.get(id);
      const startAgain = voter?.bringDown('terminate');
      await voter?.current?.ended;
      startAgain?.();
      const endMs = performance.now() + IN_STEP_LIMIT_MS;
      while (voter?.current?.isInStep !== true && performance.now() < endMs) await sleep(20);
    }
  };
  const updated = update();
  return { on: seated.join(), undo: () => updated };
}

const restarting = new WeakSet();

async function strikeServer(stage: Stage, action: Extract<Action, { server: string }>): Promise<Hit> {
  const on = action.server;
  const server = stage.servers.get(on);
  if (server === undefined) return { on, skipped: 'there is no such server' };
  // On a busy machine, a shutdown or a start can last into the next fault of that server.
  if (restarting.has(server)) return { on, skipped: 'it was still restarting' };
  if (action.kind === 'serverFreeze') {
    await server.freeze?.();
    return { on, undo: () => server.thaw?.() };
  }
  if (action.kind === 'backendsTerminated') {
    try {
      await server.terminateBackends?.();
      return { on, undo: () => undefined };
    } catch (error) {
      // The next fault may have stopped the server meanwhile.
      if (!restarting.has(server)) throw error;
      return { on, skipped: 'it was stopped meanwhile' };
    }
  }
  restarting.add(server);
  await server.kill(action.kind === 'serverKill' ? 'SIGKILL' : 'SIGTERM');
  return { on, undo: () => server.restart().finally(() => restarting.delete(server)) };
}

/** Whom a target means now. */
function memberOf({ cast, members, leader, replicas }: Stage, given: string): Supervisor {
  const target = cast.isReplicated ? replicas.memberFor(given) : given;
  const [first] = members.values();
  const meant = target === LEADER ? (leader ?? first) : members.get(target);
  if (meant === undefined) throw new Error(`there is no member ${target}`);
  return meant;
}

function at(
  stage: Stage,
  place: Place,
): { readonly on: string; readonly to?: string; readonly lines: readonly Line[] } {
  switch (place.kind) {
    case 'member': {
      const { id } = memberOf(stage, place.member);
      return { on: id, lines: stage.network.linesAt({ kind: 'member', member: id }) };
    }
    case 'server':
      return { on: place.server, lines: stage.network.linesAt(place) };
    case 'pair':
      return { on: place.one, to: place.other, lines: stage.network.linesAt(place) };
  }
}

function together(undos: readonly (() => void)[]): () => void {
  return () => {
    for (const undo of undos) undo();
  };
}
