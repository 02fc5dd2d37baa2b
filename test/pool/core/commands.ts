import type { Instant } from '../../../src/base/instants.ts';
import type { MemberInput } from '../../../src/pool/core/member-io.ts';
import type { VoterInput } from '../../../src/pool/core/voter/voter-io.ts';

/** An input without its instant, which the runner of the machine adds. */
type Without<Time, Input> = Input extends unknown ? Omit<Input, keyof Time> : never;

export type VoterCommand = Without<{ nowMs: number }, VoterInput>;
export type MemberCommand = Without<Instant, MemberInput>;
