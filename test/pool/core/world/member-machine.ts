import type { NodeId } from '../../../../src/base/names.ts';
import type { ElectionName, PoolName, Session } from '../../../../src/pool/core/ids.ts';
import { MemberRules } from '../../../../src/pool/core/member/member-rules.ts';
import type { MemberEffect, MemberRulesOptions } from '../../../../src/pool/core/member-io.ts';
import { Host } from '../../../verification/simulation/cores/host.ts';
import type { MemberCommand } from '../commands.ts';
import type { Surroundings } from './network.ts';

export type MakeMember = (start: MemberRulesOptions) => MemberRules;

/** A machine without a disk, with at most one process: a bare member. */
export class MemberMachine {
  readonly name: NodeId;
  readonly pool: PoolName;
  /** The elections in which it takes part whenever it runs. */
  readonly wants: Set<ElectionName>;
  readonly #surroundings: Surroundings;
  readonly #host: Host<MemberCommand>;
  #member: MemberRules | undefined;

  constructor(name: NodeId, pool: PoolName, wants: Iterable<ElectionName>, rate: number, surroundings: Surroundings) {
    this.name = name;
    this.pool = pool;
    this.wants = new Set(wants);
    this.#surroundings = surroundings;
    const { timeline, random, invariants } = surroundings;
    this.#host = new Host({
      timeline,
      random,
      rate,
      receive: (command) => this.#handle(command),
      wake: () => this.#handle({ kind: 'deadline' }),
      // Before any event is emitted, a question about leadership is answered by the clocks.
      onResume: () => invariants.checkLeases(),
    });
  }

  get session(): Session | undefined {
    return this.#member?.session;
  }

  get asleep(): boolean {
    return this.#host.asleep;
  }

  /** Tells whether this process says that it leads. A machine that is suspended cannot be asked. */
  leads(election: ElectionName): boolean {
    return !this.asleep && (this.#member?.isLeader(election, this.#host.instant()) ?? false);
  }

  start(): void {
    if (this.#member === undefined) this.#host.boot(() => this.#boot());
  }

  /** Kills the process, without a last message. */
  kill(): void {
    this.#member = undefined;
    this.#host.stop();
  }

  block(forMs: number): void {
    this.#host.block(forMs);
  }

  suspend(forMs: number): void {
    this.#host.suspend(forMs);
  }

  stepWallClock(byMs: number): void {
    this.#host.stepWallClock(byMs);
  }

  join(election: ElectionName): void {
    this.wants.add(election);
    this.take({ kind: 'join', election });
  }

  leave(election: ElectionName): void {
    this.wants.delete(election);
    this.take({ kind: 'leave', election });
  }

  /** Takes a message, or a command of the application. It waits while the event loop is blocked. */
  take(command: MemberCommand): void {
    if (this.#member !== undefined) this.#host.arrive(command);
  }

  #handle(command: MemberCommand): void {
    const member = this.#member;
    if (member === undefined) return;
    const { effects, nextDeadlineMs } = member.handle({ ...command, ...this.#host.instant() });
    for (const effect of effects) this.#perform(effect);
    this.#surroundings.invariants.checkLeases();
    if (this.#member === member) this.#host.setAlarm(nextDeadlineMs);
  }

  #boot(): void {
    if (this.#member !== undefined) return;
    this.#surroundings.invariants.onStart(this);
    const { random, makeMember = (start: MemberRulesOptions) => new MemberRules(start) } = this.#surroundings;
    this.#member = makeMember({
      settings: { name: this.name, maxClockDrift: 0.05 },
      session: 1 + Math.floor(random() * 2 ** 40),
      rng: { next: random },
    });
    this.take({ kind: 'start' });
    for (const election of this.wants) this.take({ kind: 'join', election });
  }

  #perform(effect: MemberEffect): void {
    const { network, invariants, timeline, random } = this.#surroundings;
    switch (effect.kind) {
      case 'won':
      case 'lost':
        invariants.onChange(this, effect);
        break;
      case 'report':
        if (invariants.expects(effect.code)) invariants.note(`member: ${effect.code}`);
        else invariants.fail('nothing to report', `${this.name} says ${effect.code}, ${effect.text}`);
        break;
      case 'broadcast':
        network.toVoters(this, { kind: 'frame', pool: this.pool, frame: effect.frame });
        break;
      case 'closed':
        invariants.note('closed');
        this.kill();
        timeline.in(random() * 1_000, () => this.start());
        break;
    }
  }
}
