import type { ReceiverEvent, ReceiverTask } from '../core/raft/snapshots/snapshot-io.ts';
import type { LogPosition } from '../core/replication/log.ts';
import { toGraftError } from '../log/replica-log.ts';
import type { SnapshotReader, SnapshotWriter } from '../storage/log-storage.ts';
import { StateDigest } from '../storage/snapshot-format.ts';
import { votersIn } from '../wire/state-chunks.ts';
import type { SnapshotDeps } from './snapshots.ts';

/** Writes and restores a snapshot from the leader for `IncomingSnapshots`. What is left open, the log closes with itself. */
export class SnapshotReceiver {
  readonly #deps: SnapshotDeps;
  #unfinished: { readonly writer: SnapshotWriter; readonly digest: StateDigest } | undefined;
  #committed: SnapshotReader | undefined;

  constructor(deps: SnapshotDeps) {
    this.#deps = deps;
  }

  perform(task: ReceiverTask): void {
    if (task.kind === 'write') void this.#post(this.#write(task.last, task.data));
    else if (task.kind === 'commit') void this.#post(this.#commit(task.last));
    else if (task.kind === 'discard') this.#discard();
    else if (task.kind === 'report') this.#deps.reporter.report(task.error);
    else if (this.#committed !== undefined) void this.#post(this.#restore(this.#committed));
  }

  async #write(last: LogPosition, data: Uint8Array): Promise<ReceiverEvent> {
    this.#unfinished ??= { writer: await this.#deps.log.snapshots.create(last), digest: new StateDigest() };
    const { writer, digest } = this.#unfinished;
    await writer.write(data);
    digest.add(data);
    return { kind: 'written', checksum: digest.checksum };
  }

  async #commit(last: LogPosition): Promise<ReceiverEvent> {
    const { log, persistence } = this.#deps;
    await persistence.expectSnapshot(last);
    const writer = this.#unfinished?.writer;
    // A commit ends the writer, even if it fails.
    this.#unfinished = undefined;
    await writer?.commit();
    const newest = await log.snapshots.open();
    this.#committed = newest;
    return { kind: 'committed', newest: newest && { term: newest.term, index: newest.index } };
  }

  async #restore(snapshot: SnapshotReader): Promise<ReceiverEvent> {
    const voters = await votersIn(snapshot.read());
    await this.#deps.persistence.restore(snapshot);
    return { kind: 'restored', voters };
  }

  #discard(): void {
    void this.#unfinished?.writer.abort();
    void this.#committed?.close();
    this.#unfinished = undefined;
    this.#committed = undefined;
  }

  async #post(work: Promise<ReceiverEvent>): Promise<void> {
    const event = await work.catch((cause): ReceiverEvent => {
      return { kind: 'failed', error: toGraftError(cause, 'a snapshot from the leader could not be installed') };
    });
    this.#deps.loop.post({ kind: 'incomingSnapshot', event });
  }
}
