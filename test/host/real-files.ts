import { setTimeout } from 'node:timers/promises';

/** Like `Hosts.settle`, but gives real files as long as they need. */
export async function settle(hosts, promise) {
  let isSettled = false;
  const done = () => (isSettled = true);
  promise.then(done, done);
  while (!isSettled) {
    await hosts.clock.advance(20);
    await setTimeout(1);
  }
  return await promise;
}
