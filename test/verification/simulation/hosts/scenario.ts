import { decodeFrame } from '../../../../src/election/wire/codec.ts';
import { decodeSessionMessage, SESSION_FRAMES } from '../../../../src/host/wire/codec.ts';
import { decodeReplicaMessage } from '../../../../src/replica/wire/codec.ts';
import { noted } from '../../../../src/testing/engine/coverage.ts';
import { describeCommonEvent } from '../../../../src/testing/engine/report.ts';
import type { Scenario } from '../../../../src/testing/engine/runner.ts';
import { publishedIn } from '../../../../src/testing/network/memory-channel.ts';
import type { FrameFacts } from '../../../../src/testing/network/memory-network.ts';
import { GRANT_COVERAGE } from '../unequal-timings/grant-watch.ts';
import type { HostEvent } from './machine.ts';
import {
  describeHostFault,
  describeHostPlan,
  drawHostPlan,
  type HostPlan,
  withFiniteDisks,
  withUnequalTimings,
} from './plan.ts';
import { bundleIn, type HostView, HostWorld } from './world.ts';

const COVERAGE = [
  noted('a write returns'),
  noted('a read returns'),
  noted('a leader sleeps', 'rule G8'),
  noted('a leader that has slept loses its lease', 'rule G7'),
  ...GRANT_COVERAGE,
  noted('a leader sleeps on covers of different durations', 'rule G7'),
  noted('a namesake elects a leader', 'rule G3'),
  noted('a copy is deleted', 'rule G2'),
  noted('cleaning asks for a snapshot', 'rule G10'),
  noted('a disk is full', 'rule 51'),
  noted('a tight disk is reclaimed', 'rule G10'),
  noted('a disk is lost', 'rule G3'),
  ...['remove', 'move', 'refill', 'closeHandle', 'snapshot', 'restore', 'transfer', 'removeHost'].map((call) =>
    noted(`${call} succeeds`),
  ),
  {
    name: 'a write to the shared log fails',
    source: 'rule G9',
    hears: ['error'],
    matches: (event: HostEvent) => event.kind === 'error' && event.code === 'LOG_WRITE_FAILED',
  },
] as const;

function describeMessage(message: object): string {
  return JSON.stringify(message, (_key, value) =>
    value?.type === 'Buffer' || value instanceof Uint8Array ? '…' : value,
  );
}

function describeFrame(frame: FrameFacts): string {
  const found = bundleIn(frame);
  if (found === undefined) {
    return `catalogue ${describeMessage(frame.message ?? decodeReplicaMessage(publishedIn(frame.bytes).payload))}`;
  }
  const { beat, answer, frames } = found.bundle;
  if (frames.length === 0) return describeMessage({ beat, answer });
  const decode = (group: number, payload: Uint8Array): object => {
    if (found.lane === 'beats') return decodeFrame(payload);
    return group === SESSION_FRAMES ? decodeSessionMessage(payload) : decodeReplicaMessage(payload);
  };
  const texts = frames.map(
    ({ group, payload }) => `#${group} ${payload.length ? describeMessage(decode(group, payload)) : 'awaited'}`,
  );
  return texts.join(' ');
}

/** Hosts with a few groups of maps. */
export const HOST_SCENARIO: Scenario<HostPlan, HostEvent, HostView> = {
  coverage: COVERAGE,
  drawPlan: (seed) => withFiniteDisks(withUnequalTimings(drawHostPlan(seed))),
  describePlan: describeHostPlan,
  describeFault: (fault) => describeHostFault(fault),
  describeEvent(event) {
    if (!('frame' in event)) return describeCommonEvent(event);
    return `${event.frame.from} -> ${event.frame.to} ${event.kind} ${describeFrame(event.frame)}`;
  },
  start(plan, observers, untilStep) {
    const world = new HostWorld(plan, observers);
    return { world, done: world.play(untilStep) };
  },
};
