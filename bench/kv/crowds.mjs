// The cases of the benchmark `kv` with thousands of clients. Failures are counted here, and do not end the run.
import { builtEtcd } from '../go/build.mjs';
import { inTurns, median } from '../statistics.mjs';

const FULL = { levels: [256, 2_048, 6_000], turns: 3, turnMs: 8_000, warmUpMs: 3_000, watchers: 5_000, changes: 21 };
const TINY = { levels: [2, 4, 8], turns: 1, turnMs: 20, warmUpMs: 20, watchers: 4, changes: 1 };
const NONE = { atMost: 0 };

const counted = (count) => count.toLocaleString('en-US');
const sum = (runs, key) => runs.reduce((total, run) => total + run[key], 0);
const medianOf = (runs, key) => median(runs.map((run) => run[key]));

function send(client, system, order) {
  const common = { protocol: system.protocol, ports: system.portsWithout(), keys: 1_000, valueBytes: 256 };
  return client.load({ ...common, countsFailures: true, ...order });
}

/** Each turn begins without HTTP connections, so it includes accepting them all at once. */
export async function measureCrowd(systems, client, { tiny, progress }) {
  const { levels, turns, turnMs, warmUpMs } = tiny ? TINY : FULL;
  const names = Object.keys(systems);
  const write = async (system, outstanding, ms) => {
    const term = await system.term();
    const result = await send(client, system, { operation: 'writes', outstanding, ms });
    await send(client, system, { operation: 'disconnect' });
    await system.untilWritable();
    return { ...result, rate: result.count / result.seconds, elections: (await system.term()) - term };
  };
  for (const name of names) await write(systems[name], levels[0], warmUpMs);
  const [rows, notes] = [[], []];
  let first;
  for (const [level, outstanding] of levels.entries()) {
    const title = `a crowd of ${counted(outstanding)} writers`;
    progress(title);
    const figures = {};
    const all = await inTurns(names, turns, (name) => write(systems[name], outstanding, turnMs));
    for (const [at, runs] of all.entries()) {
      const [rate, p99Ms] = [medianOf(runs, 'rate'), medianOf(runs, 'p99Ms')];
      figures[names[at]] = { rate, p99Ms, failed: sum(runs, 'failed'), elections: sum(runs, 'elections') };
      const failure = runs.find((run) => run.failure)?.failure;
      if (failure) notes.push(`${title}, ${names[at]}, one failure: ${failure.trim()}`);
    }
    first ??= figures;
    const columnsOf = (name) => {
      const atLeast = [undefined, figures.etcd?.rate, 0.8 * first[name].rate][level];
      return [
        ['rate', 'rate', 'a second', atLeast && { atLeast }],
        ['p99', 'p99Ms', 'ms'],
        ['failed writes', 'failed', '', NONE],
        ['elections', 'elections', '', NONE],
      ];
    };
    rows.push(...rowsOf(title, figures, columnsOf));
  }
  return { rows, notes };
}

/** All watchers are on the leader, where they can cost an election, and follow the same key. */
export async function measureWatchers(systems, client, { tiny, progress }) {
  const { watchers, changes, levels, warmUpMs } = tiny ? TINY : FULL;
  const title = `${counted(watchers)} watchers`;
  const figures = {};
  for (const [name, system] of Object.entries(systems)) {
    progress(`${title}, ${name}`);
    const writeRate = async () => {
      const order = { operation: 'writes', outstanding: levels[0], ms: warmUpMs };
      const { count, seconds } = await send(client, system, order);
      return count / seconds;
    };
    await writeRate();
    const rateWithout = await writeRate();
    const [term, leader] = [await system.term(), await system.leadingMember()];
    const beforeMb = system.residentBytes(leader) / 1e6;
    const opened = await send(client, system, { operation: 'watch', ports: [leader.port], outstanding: watchers });
    const runs = [];
    while (runs.length < changes) runs.push(await send(client, system, { operation: 'deliver', ports: [leader.port] }));
    const afterMb = system.residentBytes(leader) / 1e6;
    const rateRatio = (await writeRate()) / rateWithout;
    await send(client, system, { operation: 'disconnect' });
    await system.untilWritable();
    figures[name] = {
      beforeMb,
      afterMb,
      rateRatio,
      connectMs: 1_000 * opened.seconds,
      p50Ms: medianOf(runs, 'p50Ms'),
      lastMs: 1_000 * medianOf(runs, 'seconds'),
      missed: watchers * changes - sum(runs, 'count'),
      elections: (await system.term()) - term,
    };
  }
  const columns = [
    ['until all are connected', 'connectMs', 'ms'],
    ['memory without them', 'beforeMb', 'MB'],
    ['memory with them', 'afterMb', 'MB'],
    ['a write reaches half', 'p50Ms', 'ms'],
    ['a write reaches all', 'lastMs', 'ms'],
    ['rate of other writes, with / without', 'rateRatio', ''],
    ['missed changes', 'missed', '', NONE],
    ['elections', 'elections', '', NONE],
  ];
  return { rows: rowsOf(title, figures, () => columns), notes: [] };
}

function rowsOf(title, { etcd, ...ours }, columnsOf) {
  const rows = Object.entries(ours).flatMap(([name, figures]) =>
    columnsOf(name).map(([label, key, unit, aim]) => ({
      ...{ figure: `${title}, ${name}: ${label}`, value: figures[key], unit },
      ...(aim && { aim }),
      ...(etcd && { beside: { name: builtEtcd().title, value: etcd[key] } }),
    })),
  );
  return rows.filter(({ value }) => !Number.isNaN(value));
}
