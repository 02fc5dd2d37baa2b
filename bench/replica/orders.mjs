import { createInterface } from 'node:readline';

/** Answers the orders of a `Trio` until it ends. `answers` has a function for each kind of order. */
export async function takeOrders(answers) {
  for await (const line of createInterface(process.stdin)) {
    const order = JSON.parse(line);
    console.log(JSON.stringify(await answers[order.kind](order)));
  }
  process.exit();
}

/** Carries out the order `load`. Returns the commits a second. */
export async function load(commit, { outstanding, ms, most }) {
  let commits = 0;
  const begunMs = performance.now();
  const write = async () => {
    while (performance.now() - begunMs < ms && commits < most) {
      await commit();
      commits += 1;
    }
  };
  await Promise.all(Array.from({ length: outstanding }, write));
  return (commits * 1_000) / (performance.now() - begunMs);
}
