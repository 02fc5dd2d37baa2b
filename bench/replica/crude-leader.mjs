import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { connect } from 'nats';
import { load, takeOrders } from './orders.mjs';

/** Makes a file of these zeros, whose writes are durable when they end. */
export async function createFile(path, zeros) {
  const file = await open(path, constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC);
  await file.write(zeros);
  return file;
}

/**
 * Runs one of three processes, of which the first leads for ever. It publishes the payloads of one turn in batches, and
 * counts its own write and one acknowledgement. There are no entries, terms, repetitions or snapshots.
 *
 * @param work `batchCommands` is the most payloads in a batch, `store(batches)` makes batches durable, and `apply(batch)` is
 *   called on each process after that.
 */
export async function runCrudeLeader({ system, place, natsUrl, payloadBytes }, work) {
  const leads = place === 0;
  const connection = await connect({ servers: natsUrl });
  /** The batches that are not on the disk yet. */
  const unwritten = [];
  /** For each batch that is not committed, the functions that wait for it. */
  const uncommitted = [];
  const batches = { written: 0, acknowledged: 0, committed: 0 };
  const payload = new Uint8Array(payloadBytes);
  let gathered = [];

  async function write(...more) {
    if (unwritten.push(...more) > more.length) return;
    while (unwritten.length > 0) {
      const count = unwritten.length;
      await work.store(unwritten.slice());
      batches.written += count;
      if (leads) resolveCommitted();
      else connection.publish(`${system}.written`, String(batches.written));
      for (const written of unwritten.splice(0, count)) work.apply(written);
    }
  }

  function resolveCommitted() {
    for (; batches.committed < Math.min(batches.written, batches.acknowledged); batches.committed++) {
      for (const resolve of uncommitted.shift()) resolve();
    }
  }

  function send() {
    const cut = [];
    for (let at = 0; at < gathered.length; at += work.batchCommands) {
      const waiting = gathered.slice(at, at + work.batchCommands);
      const batch = Buffer.concat(waiting.map(() => payload));
      uncommitted.push(waiting);
      connection.publish(`${system}.batch`, batch);
      cut.push(batch);
    }
    gathered = [];
    void write(...cut);
  }

  function hearAcknowledgement(_, message) {
    batches.acknowledged = Math.max(batches.acknowledged, Number(message.string()));
    resolveCommitted();
  }

  if (leads) connection.subscribe(`${system}.written`, { callback: hearAcknowledgement });
  else connection.subscribe(`${system}.batch`, { callback: (_, { data }) => void write(data) });
  await connection.flush();

  const commit = () => new Promise((resolve) => gathered.push(resolve) === 1 && setImmediate(send));
  await takeOrders({ leads: () => leads, load: (order) => load(commit, order) });
}
