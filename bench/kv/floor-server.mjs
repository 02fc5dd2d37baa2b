// The least that a durable, replicated write can cost in Node.js: node floor-server.mjs <JSON>.
// Node 0 leads, and the others forward their writes to it over TCP. A write is acknowledged once the leader and one
// follower have it on disk. There are no elections, repairs, snapshots, limits or reads.
import { createServer } from 'node:net';
import {
  acknowledge,
  CHECKSUM_BYTES,
  dial,
  HEADER_BYTES,
  HOST,
  RingFile,
  readFrames,
  sendFrame,
  serveWrites,
} from './floor-parts.mjs';

const LEADER = 0;
const FOLLOWERS = [1, 2];
/** The kinds of frames. Their number is the sender's place for JOIN, the durable index for ACK, and else the commit index. */
const [JOIN, FORWARD, APPEND, ACK, COMMIT] = [0, 1, 2, 3, 4];
const CHECKSUM_ROOM = ' '.repeat(CHECKSUM_BYTES);

const { place, directory, port, peerPorts, fileBytes } = JSON.parse(process.argv[2]);
const isLeader = place === LEADER;
const file = new RingFile(directory, fileBytes);
const sockets = [];
const values = new Map();
/** The responses to this node's clients, in the order of their commands. */
const responses = [];
/** An entry is a JSON array of commands, each `[proposer, key, value]`. */
const unapplied = [];
let unwritten = [];
/** The commands of this turn of the event loop. */
let ownCommands = [];
/** On the leader, the commands for the next entry. */
let accepted = [];
let lastIndex = 0;
let durableIndex = 0;
let acknowledgedIndex = 0;
let appliedIndex = 0;
let isFlushQueued = false;

function propose(key, value, response) {
  ownCommands.push(JSON.stringify([place, key, value]));
  responses.push(response);
  queueFlush();
}

function queueFlush() {
  if (isFlushQueued) return;
  isFlushQueued = true;
  setImmediate(flush);
}

function flush() {
  isFlushQueued = false;
  if (ownCommands.length > 0) {
    if (isLeader) accepted.push(ownCommands.join());
    else sendFrame(sockets[LEADER], FORWARD, appliedIndex, ownCommands.join());
    ownCommands = [];
  }
  if (accepted.length === 0 || file.isWriting) return;
  const entry = `[${accepted.join()}]`;
  accepted = [];
  append(entry);
  for (const follower of FOLLOWERS) sendFrame(sockets[follower], APPEND, appliedIndex, entry);
  store();
}

function append(entry) {
  unapplied.push(entry);
  unwritten.push(entry);
  lastIndex += 1;
}

function store() {
  if (file.isWriting || unwritten.length === 0) return;
  const index = lastIndex;
  file.append(Buffer.from(CHECKSUM_ROOM + unwritten.join('')), () => {
    durableIndex = index;
    if (isLeader) {
      commit();
      flush();
    } else {
      sendFrame(sockets[LEADER], ACK, index);
      store();
    }
  });
  unwritten = [];
}

/** Only followers whose clients wait are told at once. The others learn the commit index with the next entry. */
function commit() {
  const index = Math.min(durableIndex, acknowledgedIndex);
  for (const proposer of applyUpTo(index)) sendFrame(sockets[proposer], COMMIT, index);
}

/** Returns the other nodes whose commands were applied. */
function applyUpTo(index) {
  const proposers = new Set();
  for (; appliedIndex < index; appliedIndex++) {
    for (const [proposer, key, value] of JSON.parse(unapplied.shift())) {
      values.set(key, value);
      if (proposer === place) acknowledge(responses.shift(), key, appliedIndex);
      else proposers.add(proposer);
    }
  }
  return proposers;
}

function lead(socket) {
  readFrames(socket, (kind, number, bytes, end) => {
    if (kind === FORWARD) {
      accepted.push(bytes.toString('utf8', HEADER_BYTES, end));
      queueFlush();
    } else if (kind === ACK) {
      acknowledgedIndex = Math.max(acknowledgedIndex, number);
      commit();
    } else {
      sockets[number] = socket;
      if (FOLLOWERS.every((follower) => follower in sockets)) serveWrites(port, propose);
    }
  });
}

function follow(socket) {
  sockets[LEADER] = socket;
  const onFrame = (kind, commitIndex, bytes, end) => {
    if (kind === APPEND) append(bytes.toString('utf8', HEADER_BYTES, end));
    applyUpTo(commitIndex);
  };
  readFrames(socket, onFrame, store);
  sendFrame(socket, JOIN, place);
  serveWrites(port, propose);
}

if (isLeader) createServer(lead).listen(peerPorts[LEADER], HOST);
else dial(peerPorts[LEADER], follow);
