// Runs one step of ownership.long.test.ts, as the service or as root. Without root, the process only claims to be root,
// and a file that is not given away loses its permissions instead.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const { library, step, directory, file, user, isHost, killAt, isMutant, state = 'new' } = JSON.parse(process.argv[2]);
const replica = await import(`${library}/replica/index.js`);
const { MemoryNetwork, MockRpcDriver } = await import(`${library}/testing/index.js`);
const isRoot = process.getuid() === 0;

if (user === undefined) {
  process.geteuid = () => 0;
  const { fchown } = fs;
  let calls = 0;
  fs.fchown = (fd, uid, gid, done) => {
    if (++calls !== killAt && !isMutant) return fchown(fd, uid, gid, done);
    if (!isRoot) fs.fchmodSync(fd, 0);
    return isMutant ? done() : process.kill(process.pid, 'SIGKILL');
  };
  syncBuiltinESMExports();
} else if (isRoot) {
  process.setgroups([]);
  process.setgid(user.gid);
  process.setuid(user.uid);
}

async function serve() {
  const options = {
    ...{ id: 'a', cluster: { name: 'flags', voters: ['a'] }, directory, rpc: new MockRpcDriver(new MemoryNetwork()) },
    timings: { electionTimeoutMinMs: 100, electionTimeoutMaxMs: 200, heartbeatIntervalMs: 20 },
    ...{ initialClusterState: state, timeoutMs: 30_000, handler: { asyncError: () => undefined } },
  };
  const start = (given) => replica.ReplicatedMap.start(given);
  const host = isHost ? await replica.ReplicaHost.start({ ...options, start }) : undefined;
  const map = await (host?.open('group') ?? start(options));
  await map.set(`start-${process.pid}`, true);
  if (file !== undefined) await fs.promises.writeFile(file, await map.snapshot());
  const starts = [...map.peekAll()].length;
  await (host ?? map).close();
  return `start ${starts}`;
}

const steps = {
  serve,
  force: () => replica.forceNewCluster({ directory }).then(() => 'done'),
  restore: () => replica.restoreSnapshot({ file, directory, id: 'a' }).then(() => 'done'),
};
console.log(await steps[step]().catch(({ message }) => message));
