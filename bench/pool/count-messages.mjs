import { setTimeout as sleep } from 'node:timers/promises';

/** Counts the published messages, each of them once. */
export function countMessages(connection) {
  const seen = { all: 0, fromMembers: 0 };
  const callback = (_error, { subject }) => {
    seen.all += 1;
    if (subject.endsWith('.voters')) seen.fromMembers += 1;
  };
  const subscriptions = ['graft-pool.>', 'graft-voters'].map((subject) => connection.subscribe(subject, { callback }));
  return {
    stop() {
      for (const subscription of subscriptions) subscription.unsubscribe();
    },
    async perSecond(ms) {
      const before = { ...seen };
      const beganMs = performance.now();
      await sleep(ms);
      const seconds = (performance.now() - beganMs) / 1_000;
      return { all: (seen.all - before.all) / seconds, fromMembers: (seen.fromMembers - before.fromMembers) / seconds };
    },
  };
}
