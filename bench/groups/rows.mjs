import { median } from '../statistics.mjs';

const NAMES = {
  small: 'a host with one group',
  single: 'one replica',
  separate: 'separate replicas',
  plain: 'dragonboat',
  quiescent: 'dragonboat with Quiesce',
};
/** The least ratio of a host's commits to those of one replica, by the number of groups that share the load. */
const SPREAD_AIMS = { 30: 0.4, 300: 0.2 };

/** Turns the results of the cases that have run into figures with their aims. */
export function rowsOf(results, { groups, spreads, turns }) {
  const many = `${groups.toLocaleString('en-US')} groups`;
  const { create, restart, idle, down, busy, read, cold, new: fresh, kill } = results;
  const commits = { unit: 'a second', bound: 'atLeast', samples: turns };
  return [
    ...beside(create, { figure: `create ${many}, until all have a leader`, unit: 'ms' }),
    ...beside(restart, { figure: `restart with ${many}, until all have a leader`, unit: 'ms' }),
    ...idleRows(idle, `${many} at rest`),
    ...memoryRows(idle),
    ...beside(results.used, { figure: 'heap for each used group, at rest', unit: 'KiB', aim: { atMost: 64 } }),
    ...idleRows(down, `${many} at rest, one host down`),
    ...beside(busy, { ...commits, figure: `commits of one group among ${many}`, aims: { single: 0.9, quiescent: 1 } }),
    ...beside(read, { figure: 'a lease read in one group', unit: 'ns', aims: { single: 1.5 } }, ({ one }) => one),
    ...beside(read, { figure: "a lease read, in all of a host's groups in rotation", unit: 'ns' }, ({ all }) => all),
    ...spreads.flatMap((count) => {
      const aims = { single: SPREAD_AIMS[count], separate: 3, plain: 0.5 };
      return beside(results[`spread-${count}`], { ...commits, figure: `commits spread over ${count} groups`, aims });
    }),
    ...killRows(kill, `kill -9 of the leader of ${many}`),
    ...coldRows(cold),
    ...newRows(fresh),
  ];
}

/** Returns the host's figure beside that of each other system, or alone. `aims` are ratios to those. */
function beside(bySystem, { aims = {}, bound = 'atMost', ...row }, pick = (result) => result) {
  if (bySystem?.host === undefined) return [];
  const ours = { ...row, value: pick(bySystem.host) };
  const rows = Object.entries(NAMES).flatMap(([key, name]) => {
    const value = bySystem[key] === undefined ? undefined : pick(bySystem[key]);
    if (value === undefined || Number.isNaN(value)) return [];
    return [{ ...ours, beside: { name, value }, ...(aims[key] && { aim: { [bound]: aims[key] * value } }) }];
  });
  return rows.length === 0 ? [ours] : rows;
}

function idleRows(results, title) {
  const traffic = (key) =>
    beside(results, { figure: `${title}: ${key}`, unit: 'a second', aims: { small: 1.1 } }, (result) => result[key]);
  const cpu = { figure: `${title}: CPU`, unit: 'ms a second', aims: { small: 1.5, plain: 0.1, quiescent: 1 } };
  return [...traffic('messages'), ...traffic('bytes'), ...beside(results, cpu, ({ cpuMs }) => cpuMs)];
}

function memoryRows(idle) {
  const heap = { figure: 'heap for each group', unit: 'KiB', aim: { atMost: 48 } };
  return [
    ...beside(idle, heap, ({ memory }) => memory?.heap),
    ...beside(idle, { figure: 'resident memory for each group', unit: 'KiB' }, ({ memory }) => memory?.rss),
  ];
}

function killRows(kill, title) {
  const rows = (what, single, pick) => {
    const row = { figure: `${title}: ${what}`, unit: 'ms', aims: { single, plain: 1, quiescent: 1 } };
    // The result of one replica is its failover time.
    return beside(kill, row, (result) => (typeof result === 'number' ? result : pick(result)));
  };
  const lost = { figure: `${title}: leases that the survivors lose`, unit: '', aim: { atMost: 0 } };
  return [
    ...rows('a group in use commits, median', 1.5, ({ inUseMs }) => median(inUseMs)),
    ...rows('a group in use commits, slowest', 1.5, ({ inUseMs }) => Math.max(...inUseMs)),
    ...rows('all have a leader', 8, ({ allMs }) => allMs),
    ...beside(kill, lost, ({ lostLeases }) => lostLeases),
  ];
}

function coldRows(cold) {
  if (cold === undefined) return [];
  const { p99Ms, busyMs, n } = cold.host;
  const row = { figure: 'a cold group beside a saturated one: p99', unit: 'ms', samples: n };
  return [
    { ...row, value: p99Ms, beside: { name: "the busy group's median", value: busyMs }, aim: { atMost: 2 * busyMs } },
    ...beside(cold, { ...row, aims: { quiescent: 1 } }, (result) => result.p99Ms).filter((each) => each.beside),
  ];
}

function newRows(fresh) {
  if (fresh === undefined) return [];
  const { ms, commitMs } = fresh.host;
  const row = { figure: 'a new group, until it has committed', unit: 'ms' };
  return [
    { ...row, value: ms, beside: { name: 'one commit', value: commitMs }, aim: { atMost: 10 * commitMs } },
    ...beside(fresh, { ...row, aims: { quiescent: 1 } }, (result) => result.ms).filter((each) => each.beside),
  ];
}
