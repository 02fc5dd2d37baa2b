// JavaScript does not enforce a private constructor, and `new Node(options)` is the obvious port of Go's `graft.New`.
import { expect, test } from 'vitest';
import { MemoryLog, Node } from '../../../src/index.ts';
import { Pool, Voter } from '../../../src/pool/index.ts';
import { Replica, ReplicaHost, ReplicatedMap } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { ThreadedNode } from '../../../src/thread/index.ts';

const CLASSES = Object.entries({ Node, ThreadedNode, Pool, Voter, Replica, ReplicatedMap, ReplicaHost });

test.each(CLASSES)('new %s() throws an error that names the method to call instead', (name, Class) => {
  const cluster = { name: 'reports', voters: ['a'] };
  const rpc = new MockRpcDriver(new MemoryNetwork());
  const message = `new ${name}() is not supported: use \`await ${name}.${Class.join ? 'join' : 'start'}(options)\``;
  for (const args of [[], [null], [{ id: 'a', cluster, rpc, log: new MemoryLog() }], [cluster, {}, rpc, './log']]) {
    expect(() => new Class(...args)).toThrow(expect.objectContaining({ code: 'INVALID_OPTION', message }));
  }
});
