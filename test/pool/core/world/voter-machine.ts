import type { NodeId } from '../../../../src/base/names.ts';
import type { PoolName, WriteNumber } from '../../../../src/pool/core/ids.ts';
import type { Frame, Introduction, ListMessage } from '../../../../src/pool/core/messages.ts';
import type { VoterSettings } from '../../../../src/pool/core/options.ts';
import { type JournalHeader, type JournalRecord, VoterDurableState } from '../../../../src/pool/core/voter/journal.ts';
import type { VoterEffect, VoterRulesOptions } from '../../../../src/pool/core/voter/voter-io.ts';
import { VoterRules } from '../../../../src/pool/core/voter/voter-rules.ts';
import { Host } from '../../../verification/simulation/cores/host.ts';
import type { VoterCommand } from '../commands.ts';
import type { Surroundings } from './network.ts';

type VoterMessage =
  | { readonly kind: 'frame'; readonly pool: PoolName; readonly frame: Frame }
  | { readonly kind: 'introduction'; readonly introduction: Introduction }
  | { readonly kind: 'listMessage'; readonly message: ListMessage };
type Held = Extract<VoterEffect, { readonly after: WriteNumber }>;

export type MakeVoter = (start: VoterRulesOptions) => VoterRules;

/** A machine with a disk and at most one process: a bare voter. It does the work of the voter's runtime. */
export class VoterMachine {
  readonly id: NodeId;
  /** The name of the machine: that of its voter, unless the voter has moved. */
  readonly name: string;
  #settings: VoterSettings;
  readonly #surroundings: Surroundings;
  readonly #host: Host<VoterMessage>;
  #header: JournalHeader | undefined;
  /** The records on the disk, in order. */
  readonly #disk: JournalRecord[] = [];
  #voter: VoterRules | undefined;
  /** The records that are not on the disk yet, by write. */
  #waiting: { readonly write: WriteNumber; readonly records: readonly JournalRecord[] }[] = [];
  #isWriting = false;
  #durable: WriteNumber = 0;
  #held: Held[] = [];
  /** Writes of a process that has died have no effect. */
  #life = 0;

  constructor(settings: VoterSettings, rate: number, surroundings: Surroundings, name: string = settings.id) {
    this.id = settings.id;
    this.name = name;
    this.#settings = settings;
    this.#surroundings = surroundings;
    const { timeline, random } = surroundings;
    this.#host = new Host({
      timeline,
      random,
      rate,
      receive: (message) => this.#handle(message),
      wake: () => this.#handle({ kind: 'deadline' }),
    });
  }

  get voter(): VoterRules | undefined {
    return this.#voter;
  }

  /** Everything that would survive a crash now; `undefined` if the disk is empty. */
  get survivor(): VoterDurableState | undefined {
    return this.#header && this.#read(this.#header);
  }

  /** Gives the machine a directory that was written elsewhere. */
  install(header: JournalHeader, records: readonly JournalRecord[]): void {
    this.#header = header;
    this.#disk.push(...records);
  }

  /** Kills the process, and empties the disk. */
  loseDisk(): void {
    this.kill();
    this.#header = undefined;
    this.#disk.length = 0;
  }

  /** Applies from the next start on. */
  configure(settings: Partial<VoterSettings>): void {
    this.#settings = { ...this.#settings, ...settings };
  }

  /** Like {@link loseDisk}, but returns a function that kills the process again and puts the directory back. */
  unmount(): () => void {
    this.kill();
    const [header, records] = [this.#header, [...this.#disk]];
    this.loseDisk();
    return () => {
      this.loseDisk();
      if (header !== undefined) this.install(header, records);
    };
  }

  status() {
    return this.#voter?.status(this.#host.instant().nowMs);
  }

  start(): void {
    if (this.#voter === undefined) this.#host.boot(() => this.#boot());
  }

  /** Kills the process. The disk holds any first part of the unfinished write. */
  kill(): void {
    if (this.#voter === undefined) return;
    const { random } = this.#surroundings;
    const lost = this.#waiting.flatMap(({ records }) => records);
    if (random() < 0.5) this.#disk.push(...lost.slice(0, Math.floor(random() * (lost.length + 1))));
    this.#voter = undefined;
    this.#life += 1;
    this.#waiting = [];
    this.#held = [];
    this.#isWriting = false;
    this.#host.stop();
  }

  block(forMs: number): void {
    this.#host.block(forMs);
  }

  suspend(forMs: number): void {
    this.#host.suspend(forMs);
  }

  arrive(message: VoterMessage): void {
    if (this.#voter !== undefined) this.#host.arrive(message);
  }

  #boot(): void {
    if (this.#voter !== undefined) return;
    const { random, makeVoter = (start: VoterRulesOptions) => new VoterRules(start) } = this.#surroundings;
    this.#header ??= { id: 1 + Math.floor(random() * 2 ** 40), createdMs: Math.floor(this.#host.instant().wallMs) };
    const durable = this.#read(this.#header);
    const incarnation = 1 + Math.floor(random() * 2 ** 40);
    this.#voter = makeVoter({ settings: this.#settings, incarnation, durable });
    this.#durable = 0;
    this.#handle({ kind: 'start' });
  }

  #read(header: JournalHeader): VoterDurableState {
    const durable = new VoterDurableState(header);
    for (const record of this.#disk) durable.apply(record);
    return durable;
  }

  #handle(command: VoterCommand): void {
    if (this.#voter === undefined) return;
    const { effects, nextDeadlineMs } = this.#voter.handle({ ...command, nowMs: this.#host.instant().nowMs });
    for (const effect of effects) this.#perform(effect);
    this.#write();
    this.#host.setAlarm(nextDeadlineMs);
  }

  #perform(effect: VoterEffect): void {
    const { network, invariants } = this.#surroundings;
    switch (effect.kind) {
      case 'report':
        invariants.note(effect.code);
        if (effect.code === 'VOTER_REPLACED' || invariants.expects(effect.code)) break;
        invariants.fail('nothing to report', `${this.id} says ${effect.code}, ${effect.text}`);
        break;
      case 'write':
        this.#waiting.push(effect);
        break;
      case 'invite':
        network.toMember(this, effect.to, { kind: 'invitation', invitation: effect.invitation });
        break;
      case 'answer':
      case 'introduce':
      case 'sendToVoters':
        if (effect.after <= this.#durable) this.#release(effect);
        else this.#hold(effect);
        break;
    }
  }

  /** If several answers to one session wait, the newest is enough. The same is true for introductions. */
  #hold(effect: Held): void {
    this.#held = this.#held.filter(
      (other) =>
        other.kind !== effect.kind || (other.kind === 'answer' && effect.kind === 'answer' && other.to !== effect.to),
    );
    this.#held.push(effect);
  }

  #release(effect: Held): void {
    const { network } = this.#surroundings;
    if (effect.kind === 'introduce')
      network.toVoters(this, { kind: 'introduction', introduction: effect.introduction });
    else if (effect.kind === 'sendToVoters') network.toVoters(this, { kind: 'listMessage', message: effect.message });
    else network.toMember(this, effect.to, { kind: 'answer', answer: effect.answer });
  }

  /** Does one write at a time, with all records that have come up before it begins. */
  #write(): void {
    if (this.#isWriting || this.#waiting.length === 0) return;
    this.#isWriting = true;
    const { timeline, weather, random } = this.#surroundings;
    const { length } = this.#waiting;
    const life = this.#life;
    const takesMs = weather.brings('slowDisk') && random() < 0.05 ? random() * 2_000 : 0.3 + random() * 4;
    timeline.in(takesMs, () => {
      if (this.#life !== life) return;
      this.#isWriting = false;
      for (const { write, records } of this.#waiting.splice(0, length)) {
        this.#disk.push(...records);
        this.#durable = write;
      }
      const held = this.#held;
      this.#held = [];
      for (const effect of held) {
        if (effect.after <= this.#durable) this.#release(effect);
        else this.#held.push(effect);
      }
      this.#write();
    });
  }
}
