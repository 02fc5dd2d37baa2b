// Gives FileLog a file system whose handles have `readAt`, and reads the audience of an inquirer.
import assert from 'node:assert/strict';
import { open, readFile, rename, rm, stat } from 'node:fs/promises';
import { FileLog, Node } from 'graft-election';
import { HttpInquirer } from 'graft-election/http';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';

const inquirer = new HttpInquirer({ peers: { a: 'http://127.0.0.1:1' } });
assert.equal(inquirer.audience?.length, 1);
await inquirer.close();

let opened = 0;
const fs: NonNullable<NonNullable<ConstructorParameters<typeof FileLog>[1]>['fs']> = {
  rename,
  rm,
  stat: (path, options) => stat(path, options),
  async open(path, flags, mode) {
    opened += 1;
    const file = await open(path, flags, mode);
    return {
      chmod: (bits) => file.chmod(bits),
      readFile: () => file.readFile(),
      readAt: async ({ position, length }) => (await readFile(path)).subarray(position, position + length),
      writeFile: (bytes) => file.writeFile(bytes),
      overwrite: (bytes, position) => file.write(bytes, 0, bytes.length, position).then(() => file.sync()),
      sync: () => file.sync(),
      stat: (options) => file.stat(options),
      close: () => file.close(),
    };
  },
};

const cluster = { name: 'typed', voters: ['a'] };
const start = () =>
  Node.start({ cluster, id: 'a', rpc: new MockRpcDriver(new MemoryNetwork()), log: new FileLog('./a.json', { fs }) });
const node = await start();
await node.untilLeader();
await node.close();
const restarted = await start();
assert.deepEqual([restarted.vote, opened > 0], ['a', true]);
await restarted.close();
