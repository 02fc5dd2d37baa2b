import type { Instant } from '../../../src/base/instants.js';
import type { MemberInput } from '../../../src/core/pool/member-io.js';
import type { VoterInput } from '../../../src/core/pool/voter/voter-io.js';

/** An input without its instant, which the runner of the machine adds. */
type Without<Time, Input> = Input extends unknown ? Omit<Input, keyof Time> : never;

export type VoterCommand = Without<{ nowMs: number }, VoterInput>;
export type MemberCommand = Without<Instant, MemberInput>;
