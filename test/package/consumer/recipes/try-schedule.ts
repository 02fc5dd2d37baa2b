// A schedule of every second, and a change of leader: each second has one run, and the new leader continues.
import type { ScheduleStore } from 'graft-election';
import { startThreeNodes, until } from './three-nodes.js';

const records = new Map<string, string>();
const store: ScheduleStore = {
  read: async (name) => records.get(name),
  replace: async (name, expected, record) => records.get(name) === expected && Boolean(records.set(name, record)),
};
const runs: { readonly id: string; readonly second: number }[] = [];
const nodes = await startThreeNodes('schedule');
const work = nodes.map((node) =>
  node.schedule('tick', '* * * * * *', ({ scheduledAt }) => runs.push({ id: node.id, second: +scheduledAt / 1_000 }), {
    store,
  }),
);
await until(() => runs.length >= 2);
const first = runs[0];
await nodes.find(({ id }) => id === first?.id)?.close();
await until(() => runs.filter(({ id }) => id !== first?.id).length >= 2);
await Promise.all(nodes.map((node) => node.close()));
await Promise.all(work);
const isConsecutive = runs.every(({ second }, index) => second - index === first?.second);
console.log(`the next leader continues, and each second has one run: ${isConsecutive}`);
