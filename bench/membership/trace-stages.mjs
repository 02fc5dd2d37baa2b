// Preloaded into `cli/unbundled-main.js`. Appends a JSON line to the file in its URL's query when a stage of a join ends.
import { appendFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

const file = new URL(import.meta.url).searchParams.get('file');
const id = process.argv[process.argv.indexOf('--id') + 1];
const load = (path) => import(new URL(`../${path}.js`, pathToFileURL(process.argv[1])));
const { RaftGroup } = await load('core/raft/raft-group');
const { ReplicatedState } = await load('replica/machine/replicated-state');
const { SnapshotFiles } = await load('storage/segments/snapshot-files');
const recorded = new Set();

/** Records the first occurrence of `text`, with the CPU time that this process has used. */
function record(text) {
  if (recorded.has(text)) return;
  recorded.add(text);
  const { user, system } = process.cpuUsage();
  appendFileSync(file, `${JSON.stringify({ atMs: Date.now(), cpuMs: (user + system) / 1_000, id, text })}\n`);
}

/** Replaces a method by `wrapper(callOriginal, ...args)`. */
function wrap(owner, method, wrapper) {
  const original = owner[method];
  owner[method] = function (...args) {
    return wrapper.call(this, () => original.apply(this, args), ...args);
  };
}

wrap(RaftGroup.prototype, 'handle', function (handle, input) {
  const outcome = handle();
  if (input.kind === 'start') record('has opened its log, and listens');
  if (input.message?.answer && input.message.answer.verdict !== 'unknown') record('has an answer from the leader');
  if (input.message?.kind === 'heartbeat') record(`follows ${input.message.leader}`);
  if (outcome.effects.some(({ kind }) => kind === 'hello')) record('sends its first hello');
  if (this.replicator?.configuration.isVoter) record('is a voter');
  if (this.elector.isLeader(input) && this.replicator) recordLeader(this);
  return outcome;
});

function recordLeader({ elector, replicator }) {
  record(`leads term ${elector.term}`);
  for (const member of replicator.configuration.newest?.roster?.members ?? []) {
    const progress = replicator.progressOf(member.id);
    if (progress === undefined) continue;
    record(`lists ${member.id} as ${member.role}`);
    if (progress.matchIndex > 0) record(`has a first acknowledgement from ${member.id}`);
    if (progress.matchIndex >= replicator.commitIndex) record(`sees that ${member.id} has caught up`);
  }
}

wrap(SnapshotFiles.prototype, 'create', async function (create, { index }) {
  record(`begins to write snapshot ${index}`);
  const writer = await create();
  wrap(writer, 'commit', async (commit) => {
    record(`has written snapshot ${index}`);
    await commit();
    record(`has verified snapshot ${index}, ${Math.round(this.newest.bytes / 1e6)} MB`);
  });
  return writer;
});

wrap(ReplicatedState.prototype, 'restore', async (restore, _chunks, index) => {
  record(`begins to restore snapshot ${index}`);
  await restore();
  record(`has restored snapshot ${index}`);
});

record(`has loaded graft ${process.argv[2]}`);
