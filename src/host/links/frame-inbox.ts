import type { NodeId } from '../../base/names.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { HostPace } from '../capacity/pace.ts';
import { TimeSlice } from '../capacity/time-slice.ts';
import type { GroupFrame } from '../wire/codec.ts';

interface QueuedFrame extends GroupFrame {
  readonly from: NodeId;
  readonly receivedAtMs: number;
}

/** Beyond either limit, the oldest frames are delivered at once, which slows down reading from the transport. */
const MAX_QUEUED = { frames: 16_384, bytes: 8 * 1_024 * 1_024 } as const;
/** With a much shorter slice, the groups' heartbeats queue on a busy host until their leaders' leases expire. */
const SLICE_MS = 50;
/**
 * A slice lasts at least this share of the oldest frame's wait. Calls run `serve` within it, so with a fixed slice they would
 * pile up on a host whose other work makes the turns long.
 */
const SLICE_SHARE_OF_WAIT = 1 / 4;

/**
 * Delivers the frames of one lane in order, for one time slice in each turn of the event loop (docs/internals/groups.md, rule
 * G11, rationing). After a pause, thousands arrive at once, and would delay the beats until the leases are lost again.
 */
export class FrameInbox {
  readonly #clock: Clock;
  readonly #pace: Pick<HostPace, 'delayed'>;
  readonly #deliver: (from: NodeId, frame: GroupFrame) => void;
  readonly #slice: TimeSlice;
  readonly #queued = new Set<QueuedFrame>();
  #bytes = 0;

  constructor(clock: Clock, pace: Pick<HostPace, 'delayed'>, deliver: (from: NodeId, frame: GroupFrame) => void) {
    this.#clock = clock;
    this.#pace = pace;
    this.#deliver = deliver;
    this.#slice = new TimeSlice(clock, SLICE_MS);
  }

  /** The payloads need to be valid only during the call. */
  receive(from: NodeId, frames: readonly GroupFrame[]): void {
    let delivered = 0;
    if (this.#queued.size === 0) {
      this.#deliverInSlice(frames, (frame) => {
        delivered += 1;
        this.#deliver(from, frame);
      });
    }
    for (const { group, payload } of frames.slice(delivered)) {
      this.#queued.add({ from, group, payload: new Uint8Array(payload), receivedAtMs: this.#clock.nowMs() });
      this.#bytes += payload.length;
    }
    for (const frame of this.#queued) {
      if (this.#queued.size <= MAX_QUEUED.frames && this.#bytes <= MAX_QUEUED.bytes) break;
      this.#dequeue(frame);
    }
  }

  close(): void {
    this.#queued.clear();
  }

  /** If the slice ends first, the next one continues with the queue. */
  #deliverInSlice<Frame>(frames: Iterable<Frame>, deliver: (frame: Frame) => void): void {
    const nextTurn = this.#slice.use((sliceEndsAtMs) => {
      const nowMs = this.#clock.nowMs();
      const [oldest] = this.#queued;
      const waitMs = nowMs - (oldest?.receivedAtMs ?? nowMs);
      const endsAtMs = Math.max(sliceEndsAtMs, nowMs + SLICE_SHARE_OF_WAIT * waitMs);
      for (const frame of frames) {
        if (this.#clock.nowMs() >= endsAtMs) return false;
        deliver(frame);
      }
      return true;
    });
    void nextTurn?.then(() => this.#deliverInSlice(this.#queued, (frame) => this.#dequeue(frame)));
  }

  #dequeue(frame: QueuedFrame): void {
    this.#queued.delete(frame);
    this.#bytes -= frame.payload.length;
    // Beats overtake this queue, so their round trips do not show that the host is overloaded.
    this.#pace.delayed(this.#clock.nowMs() - frame.receivedAtMs);
    this.#deliver(frame.from, frame);
  }
}
