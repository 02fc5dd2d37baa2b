import { Node } from '../../election/node/node.ts';
import { MemoryLog } from '../../election/storage/term-log.ts';
import { MemoryJournal, Pool, Voter } from '../../pool/index.ts';
import { pause } from '../../runtime/timeouts.ts';
import type { Command, CommandCall } from '../command.ts';
import { EXIT } from '../exit.ts';
import type { Terminal } from '../output/terminal.ts';
import { clockTime } from '../text/time-text.ts';

const POLL_MS = 2;
/** The pause between two scenes, so that they can be read. */
const SCENE_MS = 1_000;
const ELECTION = 'nightly';

const DETAILS: readonly string[] = [
  'Runs in this process, over an in-memory network and with the real clock. It needs no set-up and leaves nothing behind.',
  'It takes a few seconds, and shows how long each change of leader took.',
];

export const demoCommand: Command = {
  summary: 'shows three nodes that elect a leader, hand over and fail over',
  usage: '[options]',
  details: DETAILS,
  examples: ['graft demo', 'graft demo --json | jq -c "select(.tookMs)"'],
  flags: [],
  exits: [],
  endsWithReader: true,
  run: runClusterDemo,
};

export const poolDemoCommand: Command = {
  summary: 'shows diskless instances that elect a leader, come and go, and lose their leader and a voter',
  usage: '--pool [options]',
  details: DETAILS,
  examples: ['graft demo --pool', 'graft demo --pool --json | jq -c "select(.tookMs)"'],
  flags: [{ title: 'The demo', flags: { pool: { help: 'show a pool instead of three nodes with logs' } } }],
  exits: [],
  endsWithReader: true,
  run: runPoolDemo,
};

/** Imports the simulated network on demand, so that no other command loads the simulator. */
async function memoryNetwork() {
  const { MemoryNetwork, MockRpcDriver } = await import('../../testing/index.ts');
  const network = new MemoryNetwork({ delayMs: [0.2, 1] });
  return { network, MockRpcDriver };
}

async function runClusterDemo({ terminal, signal }: CommandCall): Promise<number> {
  const print = printerFor(terminal);
  const { network, MockRpcDriver } = await memoryNetwork();
  const voters = ['a', 'b', 'c'];
  // Errors are ignored, since the demo cuts off the leader on purpose.
  const options = { cluster: { name: 'demo', voters }, handler: { asyncError: () => undefined }, firstTerm: 1 };
  const nodes = await Promise.all(
    voters.map((id) => Node.start({ ...options, id, rpc: new MockRpcDriver(network), log: new MemoryLog() })),
  );
  const nextLeader = async (former: Node | undefined, why: string): Promise<Node> => {
    const [leader, tookMs] = await until(() => nodes.find((node) => node !== former && node.isLeader()), signal);
    const text = terminal.paint('green', `${leader.id} leads term ${leader.term}`);
    print('leads', { leader: leader.id, term: leader.term, why, tookMs }, `${text}, ${tookMs} ms after ${why}`);
    return leader;
  };
  try {
    print('starts', { nodes: voters }, `${voters.join(', ')} start with new logs, so they wait before they vote`);
    const first = await nextLeader(undefined, 'the start');
    await pause(SCENE_MS, signal);

    print('hands over', { node: first.id }, `${first.id} hands over, as in a deployment`);
    const [second] = await Promise.all([nextLeader(first, 'the handover began'), first.stepDown()]);
    const node = second.id;
    await pause(SCENE_MS, signal);

    print('is cut off', { node }, `${node} is cut off, as in a crash or a network partition`);
    network.isolate(node);
    const stopped = until(() => (second.isLeader() ? undefined : true), signal).then(([, tookMs]) => {
      print('stops', { node, tookMs }, `${node} stops leading by itself, ${tookMs} ms later: its lease has expired`);
    });
    await Promise.all([stopped, nextLeader(second, 'the cut')]);
    await pause(SCENE_MS, signal);

    print('is back', { node }, `${node} is connected again`);
    network.heal();
    const leader = await second.untilLeader({ signal });
    print('follows', { node, leader }, `${node} follows ${leader}; there were never two leaders at once`);
    return EXIT.done;
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
}

async function runPoolDemo({ terminal, signal }: CommandCall): Promise<number> {
  const print = printerFor(terminal);
  const { network, MockRpcDriver } = await memoryNetwork();
  const voters = ['v1', 'v2', 'v3'];
  print('starts', { voters }, `${voters.join(', ')} start: three voters, shared by all services`);
  const started = await Promise.all(
    voters.map((id) => Voter.start({ id, voters, directory: new MemoryJournal(), rpc: new MockRpcDriver(network) })),
  );
  const pools: Pool[] = [];
  const join = async (member: string): Promise<void> => {
    const pool = await Pool.join({ name: 'demo', member, rpc: new MockRpcDriver(network) });
    // Errors are ignored, since the demo cuts off a member on purpose.
    pool.on('asyncError', () => undefined);
    pools.push(pool);
    void pool.lead(ELECTION, (leadership) => pause(Number.POSITIVE_INFINITY, leadership.signal));
  };
  const nextLeader = async (former: Pool | undefined, why: string): Promise<Pool> => {
    const [pool, tookMs] = await until(() => pools.find((each) => each !== former && each.isLeader(ELECTION)), signal);
    const [leader, token] = [pool.member, pool.fencingToken(ELECTION)];
    const text = `${terminal.paint('green', `${leader} leads`)} with token ${token}, ${tookMs} ms after ${why}`;
    print('leads', { leader, token, why, tookMs }, text);
    await pause(SCENE_MS, signal);
    return pool;
  };
  try {
    const members = ['m1', 'm2', 'm3'];
    print('join', { members }, `${members.join(', ')} join: instances of a service, with no disk and no vote`);
    await Promise.all(members.map(join));
    const first = await nextLeader(undefined, 'the start');

    await join('m4');
    print(
      'is replaced',
      { member: first.member, by: 'm4' },
      `m4 joins and ${first.member} shuts down, as in a deployment`,
    );
    const [second] = await Promise.all([nextLeader(first, 'that'), first.close()]);
    const { member } = second;

    print('voter dies', { voter: 'v1' }, 'v1 dies: two of three voters are enough');
    network.isolate('v1');
    await pause(SCENE_MS, signal);
    if (second.isLeader(ELECTION)) print('leads on', { leader: member }, `${member} still leads`);

    print('is cut off', { member }, `${member} is cut off, as in a crash or a network partition`);
    network.isolate(member);
    await nextLeader(second, 'the cut');
    print('over', { stillLeads: second.isLeader(ELECTION) }, `${member} had already stopped: its lease had expired`);
    return EXIT.done;
  } finally {
    await Promise.all(pools.map((pool) => pool.close()));
    await Promise.all(started.map((voter) => voter.close()));
  }
}

function printerFor(terminal: Terminal) {
  return (what: string, fields: object, text: string): void =>
    terminal.result({ at: new Date().toISOString(), what, ...fields }, [`${clockTime(Date.now())}  ${text}`]);
}

/**
 * Polls `find` until it returns a value.
 * @throws the reason of `signal`.
 */
async function until<Found>(find: () => Found | undefined, signal: AbortSignal): Promise<[Found, tookMs: number]> {
  const begunMs = performance.now();
  for (;;) {
    const found = find();
    if (found !== undefined) return [found, Math.round(performance.now() - begunMs)];
    signal.throwIfAborted();
    await pause(POLL_MS, signal);
  }
}
