import { parsePoolName } from '../../core/pool/ids.js';
import { openInquirer } from '../../pool/client/open-inquirer.js';
import { isDegraded, lacksLeader } from '../../pool/client/pool-health.js';
import { missingOf, type PoolOverview, poolTroublesOf } from '../../pool/client/pool-overview.js';
import { VoterInquirer } from '../../pool/client/voter-inquirer.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit-codes.js';
import { overviewLines, voterLines } from './overview-lines.js';
import { askingPoolFlags, POOL_TRANSPORT_FLAGS, readTimeoutFlag, TIMEOUT_FLAG } from './pool-flags.js';

export const poolStatusCommand: Command = {
  summary: 'shows the elections of a pool, their leaders, and the voters',
  usage: '--pool NAME [options]',
  details:
    'Asks the voters; with --jetstream, the members. The permission of the service is enough. `promise left` is the time for\n' +
    'which a majority of the voters keeps its promise to a leader that has fallen silent.',
  examples: [
    'graft status --pool orders',
    'graft status --pool orders --jetstream',
    'graft status --pool orders --json | jq ".elections[].leader"',
  ],
  flags: askingPoolFlags(),
  exits: ['noLeader', 'degraded', 'unreachable'],
  async run(call) {
    const pool = parsePoolName(call.given.required('pool'));
    await using inquirer = await openInquirer(call, pool);
    const overview = await inquirer.look(pool, { limitMs: readTimeoutFlag(call.given), signal: call.signal });
    if (call.terminal.json) call.terminal.value(overview);
    else for (const line of overviewLines(overview, call.terminal)) call.terminal.line(line);
    return poolExitCodeFor(overview);
  },
};

export const votersStatusCommand: Command = {
  summary: 'shows the voters of all pools',
  usage: '[options]',
  details:
    'Asks the voters, with their own permission. `in step for` is the time for which a voter has been standing by every\n' +
    'leader that it hears. A rolling update may restart the next voter when this has reached --promise.',
  examples: ['graft voters status', 'graft voters status >/dev/null || page somebody    # 0 only when all vote'],
  flags: [{ title: 'How it asks', flags: TIMEOUT_FLAG }, ...POOL_TRANSPORT_FLAGS],
  exits: ['degraded', 'unreachable'],
  async run(call) {
    const { given, terminal, signal } = call;
    await using inquirer = await VoterInquirer.open(call, undefined);
    const reports = await inquirer.ask({ limitMs: readTimeoutFlag(given), signal });
    const [missing, troubles] = [missingOf(reports), poolTroublesOf(reports)];
    const voters = reports.map(({ kind: _kind, asker: _asker, ...voter }) => voter);
    if (terminal.json) terminal.value({ voters, missing, troubles });
    else for (const line of voterLines({ voters, notInStep: [], missing, troubles }, terminal)) terminal.line(line);
    return missing.length + troubles.length > 0 ? EXIT.degraded : EXIT.done;
  },
};

export function poolExitCodeFor(overview: PoolOverview): number {
  if (lacksLeader(overview)) return EXIT.noLeader;
  return isDegraded(overview) ? EXIT.degraded : EXIT.done;
}
