import { GraftError } from '../../base/errors.js';
import { parsePoolName } from '../../core/pool/ids.js';
import { openInquirer } from '../../pool/client/open-inquirer.js';
import { pause } from '../../runtime/timeouts.js';
import type { Command } from '../command.js';
import { PoolObservation } from '../dashboard/pool/pool-observation.js';
import { PAGE_FLAGS, readPageFlags, servePage } from '../dashboard/serve-page.js';
import { EXIT } from '../exit-codes.js';
import { INTERVAL_FLAG, readIntervalFlag } from '../flags/interval-flag.js';
import { askingPoolFlags, readTimeoutFlag } from './pool-flags.js';

export const poolDashboardCommand: Command = {
  summary: 'shows the same as status --pool in a browser',
  usage: '--pool NAME [--listen HOST:PORT] [options]',
  details:
    'Serves a page that shows the pool live: the shards of each member, their moves, the voters, and what is not in step.\n' +
    'The page only watches. Prints its address, with --json as {"url"}, and serves until Ctrl-C.\n\n' +
    'Only this machine can reach it unless --listen says otherwise. It asks for no password.',
  examples: [
    'graft dashboard --pool orders    # then open http://127.0.0.1:7480/',
    'graft dashboard --pool orders --jetstream',
  ],
  flags: [{ title: 'The page', flags: { ...PAGE_FLAGS, interval: INTERVAL_FLAG } }, ...askingPoolFlags()],
  exits: ['unreachable'],
  async run(call) {
    const { given, terminal, signal } = call;
    const pool = parsePoolName(given.required('pool'));
    const page = { ...readPageFlags(given), cluster: pool, stepDownClient: undefined };
    const [intervalMs, limitMs] = [readIntervalFlag(given), readTimeoutFlag(given)];
    await using inquirer = await openInquirer(call, pool);
    const look = () => inquirer.look(pool, { limitMs, signal });
    // Asks once before it serves the page, so that a wrong command line fails at once and does not show an empty page.
    const observation = new PoolObservation(await look(), Date.now());
    await using server = await servePage({ ...page, shown: 'pool', roundMs: intervalMs + limitMs }, terminal);
    while (!signal.aborted) {
      server.tell(observation.snapshot);
      await pause(intervalMs, signal);
      try {
        observation.take(await look(), Date.now());
      } catch (error) {
        // Somebody has answered before, so there will be answers again.
        if (error instanceof GraftError) observation.lose(error.message, Date.now());
        else if (!signal.aborted) throw error;
      }
    }
    return EXIT.done;
  },
};
