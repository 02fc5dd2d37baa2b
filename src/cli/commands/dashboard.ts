import type { Command } from '../command.js';
import { PAGE_FLAGS, readPageFlags, servePage } from '../dashboard/serve-page.js';
import { Watcher } from '../dashboard/watcher.js';
import { EXIT } from '../exit-codes.js';
import { askingFlags, openClient } from '../flags/cluster-flags.js';
import { INTERVAL_FLAG, readIntervalFlag } from '../flags/interval-flag.js';

const DEFAULT_TIMEOUT_MS = 1_000;

export const dashboardCommand: Command = {
  summary: 'shows the same in a browser',
  usage: '--cluster NAME [--listen HOST:PORT] [options]',
  details:
    'Serves a page that shows the cluster live: the nodes as a ring with their roles and terms, the lease of the leader, links\n' +
    'without heartbeats, former leaders, and all changes. The page loads nothing from elsewhere. It has no vote, and counts\n' +
    'toward no quorum. Prints its address, with --json as {"url"}, and serves until Ctrl-C.\n\n' +
    'Only this machine can reach it unless --listen says otherwise. It asks for no password: everybody who can reach it sees\n' +
    'the cluster. With --allow-step-down the page can make the leader hand over, if the leader allows that too.',
  examples: [
    'graft dashboard --cluster reports                             # then open http://127.0.0.1:7480/',
    'graft dashboard -c reports --listen 0 --allow-step-down       # any free port; it prints which',
    'ssh -t -L 7480:127.0.0.1:7480 n1 graft dashboard -c reports   # of another machine, through ssh',
    'graft dashboard -c reports --listen 0.0.0.0:7480 --allow-host ops.example.org',
  ],
  flags: [
    {
      title: 'The page',
      flags: {
        ...PAGE_FLAGS,
        'allow-step-down': { help: 'lets the page make the leader hand over' },
        interval: INTERVAL_FLAG,
      },
    },
    ...askingFlags(DEFAULT_TIMEOUT_MS),
  ],
  exits: ['unreachable'],
  async run(call) {
    const { given, terminal, signal } = call;
    const address = readPageFlags(given);
    const intervalMs = readIntervalFlag(given);
    const limitMs = given.durationMs('timeout') ?? DEFAULT_TIMEOUT_MS;
    const canStepDown = given.switch('allow-step-down');
    await using client = await openClient(call);
    const watcher = new Watcher({ client, intervalMs, limitMs });
    // Asks once before it serves the page, so that a wrong command line fails at once and does not show an empty page.
    const first = await watcher.look(signal);
    const page = { ...address, cluster: given.required('cluster'), stepDownClient: canStepDown ? client : undefined };
    await using server = await servePage({ ...page, shown: 'cluster', roundMs: intervalMs + limitMs }, terminal);
    server.tell(first);
    await watcher.run((snapshot) => server.tell(snapshot), signal);
    return EXIT.done;
  },
};
