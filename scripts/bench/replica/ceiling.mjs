// The crudest possible replication in Node.js over NATS: node ceiling.mjs <JSON>. The first process leads for ever. It
// publishes the payloads of one turn as one message, and counts its own write and one acknowledgement. There are no
// entries, checksums, terms, repetitions or snapshots. It shows what the runtime, the server and the disk allow.
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from 'nats';
import { load, takeOrders } from './orders.mjs';

const FILE_BYTES = 32 * 1_048_576;

const { place, natsUrl, directory, payloadBytes } = JSON.parse(process.argv[2]);
const leads = place === 0;
const connection = await connect({ servers: natsUrl });
const file = await open(join(directory, 'log'), constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC);
await file.write(Buffer.alloc(FILE_BYTES));

/** The batches that are not on the disk yet. */
const unwritten = [];
/** For each batch that is not committed, the functions that wait for it. */
const uncommitted = [];
const batches = { written: 0, acknowledged: 0, committed: 0 };
const payload = new Uint8Array(payloadBytes);
let position = 0;
let gathered = [];

async function write(batch) {
  if (unwritten.push(batch) > 1) return;
  while (unwritten.length > 0) {
    const count = unwritten.length;
    const { bytesWritten } = await file.writev(unwritten.slice(), position);
    position = (position + bytesWritten) % FILE_BYTES;
    unwritten.splice(0, count);
    batches.written += count;
    if (leads) resolveCommitted();
    else connection.publish('ceiling.written', String(batches.written));
  }
}

function resolveCommitted() {
  for (; batches.committed < Math.min(batches.written, batches.acknowledged); batches.committed++) {
    for (const resolve of uncommitted.shift()) resolve();
  }
}

function send() {
  const batch = Buffer.concat(gathered.map(() => payload));
  uncommitted.push(gathered);
  gathered = [];
  connection.publish('ceiling.batch', batch);
  void write(batch);
}

function hearAcknowledgement(_, message) {
  batches.acknowledged = Math.max(batches.acknowledged, Number(message.string()));
  resolveCommitted();
}

if (leads) connection.subscribe('ceiling.written', { callback: hearAcknowledgement });
else connection.subscribe('ceiling.batch', { callback: (_, { data }) => void write(data) });
await connection.flush();

const commit = () => new Promise((resolve) => gathered.push(resolve) === 1 && setImmediate(send));
await takeOrders({ leads: () => leads, load: (order) => load(commit, order) });
