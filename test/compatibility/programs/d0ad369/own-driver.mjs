// A driver of the user's own, as docs/drivers.md describes it, with a FileLog that survives a restart.
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { FileLog, Node } from 'graft-election';
import { decodeFrame, decodeMessage, encodeFrame, encodeMessage, isNodeId } from 'graft-election/driver';
import { eventually, timings } from './support.mjs';

const hub = new EventEmitter();
const rehearsed = new Set();

class HubDriver {
  #context;

  async init(context) {
    this.#context = context;
    hub.on('all', this.#hear).on(`to/${context.id}`, this.#hear);
  }

  broadcast(message) {
    this.#publish('all', message);
  }

  send(to, message) {
    this.#publish(`to/${to}`, message);
  }

  rehearse(message) {
    rehearsed.add(decodeMessage(message.kind, encodeMessage(message)).kind);
  }

  async close() {
    hub.off('all', this.#hear).off(`to/${this.#context?.id}`, this.#hear);
  }

  #publish(topic, message) {
    const bytes = encodeFrame(message);
    setImmediate(() => hub.emit(topic, bytes));
  }

  #hear = (bytes) => this.#context.receive(decodeFrame(bytes));
}

const cluster = { name: 'hub', voters: ['a', 'b', 'c'] };
const start = (id, log) => Node.start({ cluster, id, rpc: new HubDriver(), handler: {}, log, timings });

async function tokenOfOneRun(logOf) {
  const nodes = await Promise.all(cluster.voters.map((id) => start(id, logOf(id))));
  const token = await eventually(() => nodes.map((node) => node.fencingToken).find((each) => each !== undefined));
  await assert.rejects(start('a', logOf('a')), { code: 'LOG_LOCKED' });
  await Promise.all(nodes.map((node) => node.close()));
  return token;
}

const before = await tokenOfOneRun((id) => new FileLog(`./${id}.json`));
const after = await tokenOfOneRun((id) => `./${id}.json`);
assert.ok(after > before, `token ${after} follows ${before}`);

// A node rehearses when it starts, unless the process is busy just then.
await eventually(async () => {
  await (await start('a', './a.json')).close();
  return rehearsed.size > 0;
});

const log = new FileLog('./own.json');
assert.equal((await log.open()).isNew, true);
await log.save({ term: 17, votedFor: 'b', nodeId: 'a', isNew: false });
await log.close();
const reopened = new FileLog('./own.json');
const { term, votedFor, nodeId } = await reopened.open();
assert.deepEqual([term, votedFor, nodeId], [17, 'b', 'a']);
await reopened.close();

await assert.rejects(start('b', './own.json'), { code: 'LOG_OWNED_BY_OTHER_ID' });
await writeFile('./damaged.json', 'not a log');
await assert.rejects(start('a', './damaged.json'), { code: 'LOG_CORRUPT' });
assert.throws(() => decodeFrame(Uint8Array.of(255, 255, 255)), { code: 'MALFORMED_MESSAGE' });
assert.deepEqual([isNodeId('web-17'), isNodeId('a b')], [true, false]);
