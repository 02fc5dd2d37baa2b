import type { Incarnation, Term } from '../../../base/messages.ts';
import type { GroupNumber, NodeId } from '../../../base/names.ts';
import type { BeatSupport, CoverPort, GivenCover, ReceivedCover } from '../../../election/core/cover-port.ts';
import { preferenceOrder } from '../preference-order.ts';
import type { CoverEpoch } from './epoch.ts';

/** The beats of a host, as far as its groups read them. */
export interface BeatState {
  readonly id: NodeId;
  readonly ownSupport: BeatSupport;
  epochFor(leader: NodeId): CoverEpoch | undefined;
  isReachable(id: NodeId): boolean;
}

const NO_COVERS: readonly ReceivedCover[] = Object.freeze([]);
/** The priority of the preferred leader. */
const FIRST_PRIORITY = 255;

/** Connects one running replica to the beats of its host. */
export class GroupCovers implements CoverPort {
  received = NO_COVERS;
  preferredLeader: NodeId | undefined;
  isBehind = false;
  readonly #beats: BeatState;
  readonly #group: GroupNumber;
  readonly #turn: number;
  #given: GivenCover | undefined;
  #isClosed = false;

  /** @param turn the group's place in the rotation of preferred leaders. */
  constructor(beats: BeatState, group: GroupNumber, turn: number) {
    this.#beats = beats;
    this.#group = group;
    this.#turn = turn;
  }

  get ownSupport(): BeatSupport {
    return this.#beats.ownSupport;
  }

  give(leader: NodeId, term: Term, incarnation: Incarnation): GivenCover | undefined {
    this.#given = this.#isClosed ? undefined : this.#beats.epochFor(leader)?.give(this.#group, term, incarnation);
    return this.#given;
  }

  isReachable(id: NodeId): boolean {
    return this.#beats.isReachable(id);
  }

  priorityAmong(voters: readonly NodeId[]): number {
    const place = preferenceOrder(voters, this.#turn, this.preferredLeader).indexOf(this.#beats.id);
    return place < 0 || this.isBehind ? 1 : FIRST_PRIORITY - place;
  }

  /** Ends the covers in both directions, even if the replica has failed and cannot do that itself. */
  close(): void {
    this.#isClosed = true;
    this.#given?.end();
    for (const cover of this.received) cover.refuse();
  }
}
