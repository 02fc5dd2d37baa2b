import { parseNodeId } from '../base/names.js';
import type { Rng } from '../base/random.js';
import { parseElectionName, parsePoolName, type Session } from '../core/pool/ids.js';
import { MemberRules } from '../core/pool/member/member-rules.js';
import type { MemberEffect, MemberInput } from '../core/pool/member-io.js';
import type { PoolMessage } from '../core/pool/messages.js';
import { parseVoterSettings } from '../core/pool/options.js';
import { VoterDurableState } from '../core/pool/voter/journal.js';
import type { VoterEffect, VoterInput } from '../core/pool/voter/voter-io.js';
import { VoterRules } from '../core/pool/voter/voter-rules.js';
import type { Timers } from '../runtime/clock.js';
import type { Runtime } from '../runtime/runtime.js';
import { StepLoop } from '../runtime/step-loop.js';
import { SteppedClock, type WarmUpSchedule } from '../runtime/warm-up.js';
import type { ControlMessage } from '../wire/pool/codec.js';
import { decodePoolMessage, encodePoolMessage } from '../wire/pool/codec.js';
import { ElectionWork } from './member/election-work.js';

const POOL = parsePoolName('warm-up');
const ELECTION = parseElectionName('warm-up');
/** The minimum, so that the warm-up has few steps. */
const PROMISE_MS = 50;
/** A safety limit. A warm-up needs a fraction of it. */
const MAX_STEPS = 1_000;

interface WarmUpMember {
  readonly session: Session;
  readonly isLeader: () => boolean;
  readonly stepDown: () => void;
  readonly receive: (message: PoolMessage | ControlMessage) => void;
  /** Simulates a crash. */
  isSilent: boolean;
}

interface Phase {
  readonly begin: () => unknown;
  readonly isOver: (leader: WarmUpMember) => boolean;
}

interface WarmUpDeps {
  readonly runtime: Runtime;
  readonly rng: Rng;
  readonly signal: AbortSignal | undefined;
}

/** Warms up once, then periodically until the schedule is stopped. Rejects with the reason of `signal` if that aborts. */
export async function startWarmUps(
  { runtime, rng, signal }: WarmUpDeps,
  timers: Timers,
): Promise<WarmUpSchedule | undefined> {
  const warmUps = runtime.warmUps('pool', { rng, timers, run: (pause) => new PoolWarmUp().run(pause) });
  await warmUps?.start(signal);
  warmUps?.repeat();
  return warmUps;
}

/**
 * Runs the pool's election code so that V8 has compiled it before a real election; see {@link WarmUpSchedule}. Two
 * members and a voter elect a leader, hand over, and elect again after a crash, in memory and on their own clock.
 */
export class PoolWarmUp {
  readonly #clock = new SteppedClock();
  readonly #voter: StepLoop<VoterInput, VoterEffect>;
  readonly #members: readonly WarmUpMember[];

  constructor() {
    const settings = parseVoterSettings({ id: 'v', voters: ['v'], promiseMs: PROMISE_MS });
    const durable = new VoterDurableState({ id: 1, createdMs: 1 });
    const voter = new VoterRules({ settings, incarnation: 1, durable });
    this.#voter = new StepLoop(this.#clock, {
      handle: (input) => voter.handle({ ...input, nowMs: this.#clock.nowMs() }),
      perform: (effect) => this.#toMembers(effect),
    });
    this.#members = [1, 2].map((session) => this.#makeMember(session));
  }

  /** Call it once. `pause` is awaited between steps, and resolves with false to abort. Returns whether it completed. */
  async run(pause: () => Promise<boolean>): Promise<boolean> {
    let former: WarmUpMember | undefined;
    const phases: readonly Phase[] = [
      { begin: () => this.#voter.post({ kind: 'start', nowMs: 0 }), isOver: () => true },
      { begin: () => former?.stepDown(), isOver: (leader) => leader !== former },
      { begin: () => this.#silence(former), isOver: (leader) => leader !== former },
    ];
    let steps = 0;
    for (const { begin, isOver } of phases) {
      begin();
      for (;;) {
        const leader = this.#members.find((member) => !member.isSilent && member.isLeader());
        if (leader !== undefined && isOver(leader)) {
          former = leader;
          break;
        }
        if (steps === MAX_STEPS || !(await pause())) return false;
        steps += 1;
        this.#clock.step();
      }
    }
    return true;
  }

  #silence(member: WarmUpMember | undefined): void {
    if (member !== undefined) member.isSilent = true;
  }

  #makeMember(session: Session): WarmUpMember {
    const settings = { name: parseNodeId(`m${session}`), maxClockDrift: 0.05 };
    const rules = new MemberRules({ settings, session, rng: { next: () => 0 } });
    const now = () => ({ nowMs: this.#clock.nowMs(), wallMs: this.#clock.wallMs() });
    const loop = new StepLoop<MemberInput, MemberEffect>(this.#clock, {
      handle: (input) => rules.handle({ ...input, ...now() }),
      perform: (effect) => {
        if (effect.kind === 'won') work.win(effect.term, () => undefined);
        if (effect.kind === 'lost') work.lose(effect.reason);
        if (effect.kind === 'broadcast' && !member.isSilent) this.#toVoter(encodePoolMessage(effect.frame));
      },
    });
    const work = new ElectionWork(ELECTION, {
      member: {
        isLeader: (election) => rules.isLeader(election, now()),
        post: (call) => loop.post({ ...call, ...now() }),
        flush: async () => undefined,
        timers: loop.timer,
      },
      drainTimeoutMs: 0,
      report: () => undefined,
      nowMs: () => this.#clock.nowMs(),
    });
    const member: WarmUpMember = {
      session,
      isSilent: false,
      isLeader: () => rules.isLeader(ELECTION, now()),
      stepDown: () => void work.drain().then(() => loop.post({ kind: 'stepDown', election: ELECTION, ...now() })),
      receive: (message) => {
        if (message.kind === 'answer') loop.post({ kind: 'answer', answer: message, ...now() });
        if (message.kind === 'invitation') loop.post({ kind: 'invitation', invitation: message, ...now() });
      },
    };
    loop.post({ kind: 'start', ...now() });
    void work.run(waitForEnd, { signal: undefined, backoff: undefined });
    return member;
  }

  /** Goes through the codec, as in a real pool. */
  #toVoter(payload: Uint8Array): void {
    const frame = decodePoolMessage(payload);
    if (frame.kind === 'frame') this.#voter.post({ kind: 'frame', pool: POOL, frame, nowMs: this.#clock.nowMs() });
  }

  /** Delivers immediately, since there is no disk to wait for. */
  #toMembers(effect: VoterEffect): void {
    if (effect.kind !== 'answer' && effect.kind !== 'invite') return;
    const message = decodePoolMessage(encodePoolMessage(effect.kind === 'answer' ? effect.answer : effect.invitation));
    for (const member of this.#members) if (member.session === effect.to && !member.isSilent) member.receive(message);
  }
}

async function waitForEnd({ signal }: { readonly signal: AbortSignal }): Promise<void> {
  await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
}
