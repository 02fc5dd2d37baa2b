import type { PoolName, Session } from '../../../../src/pool/core/ids.ts';
import type {
  Answer,
  Frame,
  Introduction,
  Invitation,
  ListMessage,
  ListReply,
} from '../../../../src/pool/core/messages.ts';
import type { Links, Weather } from '../../../verification/simulation/cores/links.ts';
import type { Timeline } from '../../../verification/simulation/cores/timeline.ts';
import type { PoolInvariants } from './invariants.ts';
import type { MakeMember, MemberMachine } from './member-machine.ts';
import type { PoolFault } from './plan.ts';
import type { MakeVoter, VoterMachine } from './voter-machine.ts';

type ToVoters =
  | { readonly kind: 'frame'; readonly pool: PoolName; readonly frame: Frame }
  | { readonly kind: 'introduction'; readonly introduction: Introduction }
  | { readonly kind: 'listMessage'; readonly message: ListMessage };
type ToMember =
  | { readonly kind: 'answer'; readonly answer: Answer }
  | { readonly kind: 'invitation'; readonly invitation: Invitation };

interface Named {
  readonly name: string;
}

/** Delivers messages: frames and those between voters to every voter, answers and invitations to one session. */
export class PoolNetwork {
  readonly #links: Links;
  #voters: readonly VoterMachine[] = [];
  /** Voters of another set. They hear everything too. */
  readonly strays: VoterMachine[] = [];
  #members: readonly MemberMachine[] = [];
  /** People who wait for answers of voters, by name. */
  readonly #people = new Map<string, (reply: ListReply) => void>();

  constructor(links: Links) {
    this.#links = links;
  }

  connect(voters: readonly VoterMachine[], members: readonly MemberMachine[]): void {
    this.#voters = voters;
    this.#members = members;
  }

  listen(name: string, hear: (reply: ListReply) => void): void {
    this.#people.set(name, hear);
  }

  toVoters(from: Named, message: ToVoters): void {
    for (const voter of [...this.#voters, ...this.strays]) {
      if (voter !== from) this.#links.carry(from.name, voter.name, () => voter.arrive(message));
    }
    if (message.kind !== 'listMessage' || message.message.kind !== 'listReply') return;
    const reply = message.message;
    for (const [name, hear] of this.#people) this.#links.carry(from.name, name, () => hear(reply));
  }

  /** Delivers a message to a session, unless that session has ended before the arrival. */
  toMember(from: VoterMachine, session: Session, message: ToMember): void {
    for (const member of this.#members) {
      if (member.session !== session) continue;
      this.#links.carry(from.name, member.name, () => {
        if (member.session === session) member.take(message);
      });
    }
  }
}

/** The parts that all machines of one world share. */
export interface Surroundings {
  readonly timeline: Timeline;
  readonly network: PoolNetwork;
  readonly weather: Weather<PoolFault>;
  readonly random: () => number;
  readonly invariants: PoolInvariants;
  readonly makeVoter: MakeVoter | undefined;
  readonly makeMember: MakeMember | undefined;
}
