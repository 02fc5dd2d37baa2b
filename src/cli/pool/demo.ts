import { pause } from '../../runtime/timeouts.js';
import type { Command } from '../command.js';
import { DemoPool } from '../demo/demo-pool.js';
import { EXIT } from '../exit-codes.js';
import { clockTime } from '../text/time-text.js';

const VOTERS: readonly string[] = ['v1', 'v2', 'v3'];
const SCENE_MS = 1_000;

export const poolDemoCommand: Command = {
  summary: 'shows copies without disks that elect, come and go, and lose their leader and a voter',
  usage: '--pool [options]',
  details:
    'All in this process, over a network in memory, with the real clock: nothing is needed, nothing is left. It takes a few\n' +
    'seconds and shows how long each change of leader took.',
  examples: ['graft demo --pool', 'graft demo --pool --json | jq -c "select(.tookMs)"'],
  flags: [{ title: 'What is shown', flags: { pool: { help: 'a pool; without it, three nodes with logs' } } }],
  exits: [],
  endsWithReader: true,
  async run({ terminal, signal }) {
    const say = (what: string, details: object, text: string): void => {
      if (terminal.json) terminal.value({ at: new Date().toISOString(), what, ...details });
      else terminal.line(`${clockTime(Date.now())}  ${text}`);
    };
    say('starts', { voters: VOTERS }, `${VOTERS.join(', ')} start: three voters, once for all services`);
    await using pool = await DemoPool.start(VOTERS);
    const next = async (former: string | undefined, why: string, sinceMs = performance.now()): Promise<string> => {
      const { id, token } = await pool.leaderOtherThan(former, signal);
      const tookMs = Math.round(performance.now() - sinceMs);
      const text = `${terminal.paint('green', `${id} leads`)} with token ${token}, ${tookMs} ms after ${why}`;
      say('leads', { leader: id, token, why, tookMs }, text);
      await pause(SCENE_MS, signal);
      return id;
    };

    const members = ['m1', 'm2', 'm3'];
    say('join', { members }, `${members.join(', ')} join: copies of a service, which have no disk and no vote`);
    await Promise.all(members.map((member) => pool.join(member)));
    const first = await next(undefined, 'the start');

    await pool.join('m4');
    say('is replaced', { member: first, by: 'm4' }, `m4 joins and ${first} is told to end, as on a deployment`);
    const leftMs = performance.now();
    void pool.leave(first);
    const second = await next(first, 'that', leftMs);

    say('voter dies', { voter: 'v1' }, 'v1 dies: two of three voters are enough');
    pool.cutOff('v1');
    await pause(SCENE_MS, signal);
    if (pool.isLeader(second)) say('leads on', { leader: second }, `${second} leads on`);

    say('is cut off', { member: second }, `${second} is cut off, as in a crash or a network split`);
    const cutMs = performance.now();
    pool.cutOff(second);
    await next(second, 'the cut', cutMs);
    say('over', { stillLeads: pool.isLeader(second) }, `${second} had stopped before: its lease was over`);
    return EXIT.done;
  },
};
