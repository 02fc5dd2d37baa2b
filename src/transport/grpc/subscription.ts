import { BackOff } from '../../base/backoff.ts';
import type { NodeId } from '../../base/names.ts';
import { pause, TimeLimit } from '../../runtime/timeouts.ts';
import { readPayload } from '../../wire/protobuf.ts';
import { GRPC } from '../peers/addresses.ts';
import type { RemoteEnd } from '../peers/authentication.ts';
import { channelNameIn } from '../peers/open-channels.ts';
import { isRefusedConnection, PeerHealth, type PeerObserver } from '../peers/peer-health.ts';
import type { Peer } from '../peers/peer-table.ts';
import type { GrpcConnection } from './connection.ts';
import { type RawPacket, readPacket, writeListenRequest } from './peer.pb.ts';
import { ELECTION_CHANNEL, encodeWith, explainEnd, rejectionIn, SERVICE } from './protocol.ts';

/** A stream is given up after this many ticks of a second without data. Ticks do not count while this process is blocked. */
const MAX_SILENT_TICKS = 3;
const RETRIES = { firstMs: 10, maxMs: 1_000, resetAfterMs: 1_000 };
/** The delay for a peer that has not opened the channel. When it does, it calls this node, which ends the delay. */
const NOT_OPEN_RETRY_MS = 10_000;
/** How long the address of a restarted peer gets to answer, since the machine that had it may be gone. */
const RESTART_TIMEOUT_MS = 500;

/** What all subscriptions of a node share. */
export interface Subscriber extends PeerObserver {
  /** The random name of this process. */
  readonly instance: string;
  readonly connectTimeoutMs: number;
  connect(to: NodeId, address: URL): GrpcConnection;
  headersTo(id: NodeId): Readonly<Record<string, string>>;
  /** Whether a stream from `id` that has ended should be opened again. */
  isWanted(id: NodeId): boolean;
  receive(from: NodeId, packet: RawPacket, sender: RemoteEnd, name: string | undefined): unknown;
}

/** One call of `Listen`, on a connection of its own. */
interface ListenAttempt {
  readonly address: URL;
  readonly connection: GrpcConnection;
  readonly headers: Readonly<Record<string, string>>;
  /** For the first packet. */
  limit?: TimeLimit;
  /** Set by the first packet. */
  establishedAtMs?: number;
  silentTicks: number;
}

/** Receives one peer's messages on one channel. It calls `Listen` there, and calls it again whenever the stream ends. */
export class Subscription {
  readonly peer: Peer;
  readonly #channel: string;
  /** Set for a named peer channel. */
  readonly #name: string | undefined;
  readonly #owner: Subscriber;
  /** Only the election's subscription reports problems, so that each is reported once. */
  readonly #health: PeerHealth | undefined;
  #retries = new BackOff(RETRIES);
  #address: URL;
  #attempt: ListenAttempt | undefined;
  /** Ends the delay before the next attempt. */
  #delay = new AbortController();
  /** The latest process of the peer that is known. */
  #instance: string | undefined;
  #hasRestarted = false;
  #isRunning = false;
  #isClosed = false;

  constructor(peer: Peer, channel: string, owner: Subscriber) {
    this.peer = peer;
    this.#channel = channel;
    this.#name = channelNameIn(channel);
    this.#owner = owner;
    this.#address = peer.address;
    this.#health = channel === ELECTION_CHANNEL ? new PeerHealth(this, owner) : undefined;
  }

  get id(): NodeId {
    return this.peer.id;
  }

  /** The address of the latest attempt. */
  get base(): URL {
    return this.#address;
  }

  get isAnswering(): boolean {
    return this.#health?.isResponding ?? false;
  }

  start(): void {
    if (!this.#isRunning && !this.#isClosed) void this.#run();
  }

  /**
   * The peer has called, so it is running. If it is a new `instance`, the open stream may lead to a machine that is gone.
   * The address in use is still tried first, so that a second process with the same id does not displace a live one.
   */
  wake(instance: string | undefined): void {
    const attempt = this.#attempt;
    if (instance !== undefined && instance !== this.#instance) {
      const isFirst = this.#instance === undefined;
      this.#instance = instance;
      this.#retries = new BackOff(RETRIES);
      this.peer.backoff.reset();
      if (attempt?.establishedAtMs !== undefined || (attempt !== undefined && attempt.address !== this.peer.address)) {
        this.#hasRestarted = true;
        attempt.connection.destroy(new Error('it has restarted'));
      } else if (attempt !== undefined) limit(attempt, RESTART_TIMEOUT_MS);
      else this.#hasRestarted = !isFirst;
    }
    this.#delay.abort();
    this.start();
  }

  /** Opens the stream again if it was opened with a secret that is not among `accepted`. */
  renew(accepted: readonly string[]): void {
    const sent = this.#attempt?.headers['authorization'];
    if (sent === undefined || accepted.some((secret) => sent === `Bearer ${secret}`)) return;
    this.#attempt?.connection.destroy(new Error('the secret was replaced'));
  }

  /** Call it every second. */
  tick(): void {
    const attempt = this.#attempt;
    if (attempt?.establishedAtMs === undefined || ++attempt.silentTicks <= MAX_SILENT_TICKS) return;
    attempt.connection.destroy(new Error(`its stream was silent for ${MAX_SILENT_TICKS} seconds`));
  }

  close(): void {
    this.#isClosed = true;
    this.#delay.abort();
    this.#attempt?.limit?.end();
    this.#attempt?.connection.destroy();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    do {
      this.#delay = new AbortController();
      const outcome = await this.#listen();
      const ranMs = outcome === 'notOpen' ? 0 : outcome;
      const delayMs = outcome === 'notOpen' ? NOT_OPEN_RETRY_MS : this.#retries.next(ranMs);
      // The end of a stream may be the first sign of a dead process, whose address then refuses the next connection.
      if (!this.#isClosed && ranMs < RETRIES.resetAfterMs) await pause(delayMs, this.#delay.signal);
    } while (!this.#isClosed && this.#owner.isWanted(this.id));
    this.#isRunning = false;
  }

  /** Resolves with how long the stream was established, or that the peer has not opened the channel. Never rejects. */
  async #listen(): Promise<number | 'notOpen'> {
    const { peer } = this;
    const { answers } = peer;
    let attempt: ListenAttempt | undefined;
    let isNotOpen = false;
    try {
      const started = await this.#dial();
      attempt = started;
      const end = await started.connection.call({
        method: 'Listen',
        headers: started.headers,
        request: encodeWith(writeListenRequest, { channel: this.#channel, instance: this.#owner.instance }),
        onMessage: (message) => this.#onPacket(started, readPayload('packet', message, readPacket)),
        onProgress: () => {
          started.silentTicks = 0;
        },
      });
      isNotOpen = this.#name !== undefined && rejectionIn(end)?.error === 'noChannel';
      const { status, reason } = explainEnd(end);
      this.#health?.rejected(status, reason);
    } catch (cause) {
      if (isRefusedConnection(cause) && this.#channel === ELECTION_CHANNEL) this.#owner.peerGone(peer.id);
      this.#health?.failed(cause, performance.now());
    }
    this.#attempt = undefined;
    attempt?.limit?.end();
    attempt?.connection.destroy();
    if (attempt?.establishedAtMs !== undefined) return performance.now() - attempt.establishedAtMs;
    // Neither this rejection nor the closing of a channel says that the address is wrong.
    if (isNotOpen) return 'notOpen';
    if (attempt !== undefined && !this.#isClosed) peer.failed(attempt.address, answers);
    return 0;
  }

  /** Connects, with TLS when it is this subscription's turn for a handshake. */
  #dial(): Promise<ListenAttempt> {
    return new Promise((resolve, reject) => {
      const dial = () => {
        try {
          const attempt = this.#connect();
          resolve(attempt);
          return attempt.connection.socket;
        } catch (error) {
          reject(error);
          return undefined;
        }
      };
      if (this.peer.address.protocol === GRPC.secure) this.peer.backoff.schedule(dial);
      else dial();
    });
  }

  #connect(): ListenAttempt {
    if (this.#isClosed) throw new Error('the driver has closed');
    const { id, address } = this.peer;
    const owner = this.#owner;
    const attempt = { address, connection: owner.connect(id, address), headers: owner.headersTo(id), silentTicks: 0 };
    limit(attempt, this.#hasRestarted && address === this.#address ? RESTART_TIMEOUT_MS : owner.connectTimeoutMs);
    this.#hasRestarted = false;
    this.#address = address;
    this.#attempt = attempt;
    return attempt;
  }

  #onPacket(attempt: ListenAttempt, packet: RawPacket): void {
    if (attempt.establishedAtMs === undefined) {
      const { instance } = packet;
      if (instance === '') throw new Error(`its ${SERVICE} is not that of a node: check the address`);
      attempt.limit?.end();
      attempt.establishedAtMs = performance.now();
      if (instance !== this.#instance) this.#retries = new BackOff(RETRIES);
      this.#instance = instance;
      this.#health?.succeeded();
      this.peer.backoff.reset();
    }
    this.peer.answered(attempt.address);
    this.#owner.receive(this.id, packet, attempt.connection, this.#name);
  }
}

function limit(attempt: ListenAttempt, timeoutMs: number): void {
  attempt.limit?.end();
  attempt.limit = new TimeLimit(timeoutMs, () =>
    attempt.connection.destroy(new Error(`no answer within ${timeoutMs} ms`)),
  );
}
