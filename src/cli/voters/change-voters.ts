import { GraftError } from '../../base/errors.ts';
import { type NodeId, parseNodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';
import { changeVoters } from '../../pool/client/change-voters.ts';
import { VoterClient } from '../../pool/client/pool-client.ts';
import { foreignVotersOf, votersOf } from '../../pool/client/voter-health.ts';
import type { VoterList } from '../../pool/index.ts';
import type { Report } from '../../pool/wire/codec.ts';
import { pause } from '../../runtime/timeouts.ts';
import type { Command, CommandCall } from '../command.ts';
import { EXIT, UsageError } from '../exit.ts';
import { createQueryDriver, POOL_TRANSPORT_FLAGS, readTimeoutFlag, TIMEOUT_FLAG } from '../flags/pool-flags.ts';
import type { Terminal } from '../output/terminal.ts';
import { durationText } from '../text/time-text.ts';

const DEFAULT_TIMEOUT_MS = 30_000;
const QUERY_TIMEOUT_MS = 1_000;

const CHANGE_TIMEOUT_FLAG = {
  timeout: { value: 'TIME', help: 'how long to wait for the change', default: durationText(DEFAULT_TIMEOUT_MS) },
} as const;

export const removeVoterCommand: Command = {
  summary: 'removes a voter permanently',
  usage: '--id ID [options]',
  details: [
    'Leaders are not interrupted. A majority of the voters must agree, and the others must form a quorum without this',
    'one. The removed voter exits with code 7, and its directory can be deleted. To go from five voters to three, run',
    'this twice.',
  ],
  examples: ['graft voters remove --id v5'],
  flags: [
    { title: 'The change', flags: { id: { value: 'ID', help: 'id of the voter' }, ...CHANGE_TIMEOUT_FLAG } },
    ...POOL_TRANSPORT_FLAGS,
  ],
  exits: ['refused', 'unreachable', 'unanswered'],
  async run(call) {
    const voter = parseNodeId(call.flags.required('id'));
    const reports = await queryVoters(call, QUERY_TIMEOUT_MS);
    const voters = votersOf(reports);
    if (!voters.includes(voter)) throw new UsageError(`${voter} is not one of the voters (${voters.join(', ')})`);
    if (voters.length === 1) throw new UsageError(`${voter} is the only voter, and cannot be removed`);
    const limitMs = call.flags.durationMs('timeout') ?? DEFAULT_TIMEOUT_MS;
    const change = { kind: 'remove', voter } as const;
    printVoters(
      await changeVoters(
        await createQueryDriver(call),
        { change, promiseMs: longestPromise(reports), within: listOf(reports) },
        { timeoutMs: limitMs, signal: call.signal },
      ),
      call,
    );
    return EXIT.done;
  },
};

export const beginAnewCommand: Command = {
  summary: 'lets the remaining voters continue after a majority is permanently lost',
  usage: '[--yes] [options]',
  details: [
    'While a majority of the voters is down, no service has a leader. If they come back, everything resumes and this',
    'command is not needed. Only an operator can know that their disks are lost for good.',
    '',
    'It shows which voters respond, and the consequences. With --yes, those voters continue without the others.',
    'Afterwards, start new voters with --add.',
  ],
  examples: ['graft voters begin-anew          # dry run', 'graft voters begin-anew --yes'],
  flags: [
    { title: 'The change', flags: { yes: { help: 'apply the change; without this it is a dry run' } } },
    { title: 'The query', flags: TIMEOUT_FLAG },
    ...POOL_TRANSPORT_FLAGS,
  ],
  exits: ['refused', 'unreachable', 'unanswered'],
  async run(call) {
    const { flags, terminal, signal } = call;
    const limitMs = readTimeoutFlag(flags);
    const before = await queryVoters(call, limitMs);
    // Wait out any lease grant of a voter that has only just died.
    await pause(longestPromise(before), signal);
    const reports = await queryVoters(call, limitMs);
    const voters = votersOf(reports);
    const left = reports.filter(({ membership, voter }) => membership === 'listed' && voters.includes(voter));
    const lost = voters
      .filter((voter) => !left.some((each) => each.voter === voter))
      .map((voter) => parseNodeId(voter));
    const names = left.map(({ voter }) => voter).join(', ');
    if (left.length === 0) {
      terminal.line(
        'no voter has its data left: if their volumes are only missing, restart them on those. Otherwise stop all ' +
          'voters, empty their directories, run graft init on them, and start them again as a new set',
      );
      return EXIT.refused;
    }
    if (left.length >= quorumSize(voters.length)) {
      terminal.line(
        `not needed: ${names} of ${voters.join(', ')} answer, and are a majority. Start the others with --replace`,
      );
      return EXIT.refused;
    }
    for (const line of consequencesOf(names, lost)) terminal.line(line);
    if (!flags.switch('yes')) {
      terminal.line('Nothing was changed. Apply it with --yes');
      return EXIT.refused;
    }
    const change = { kind: 'forceRemove', voters: lost } as const;
    const promiseMs = longestPromise(reports);
    const limits = { timeoutMs: DEFAULT_TIMEOUT_MS + 2 * promiseMs, signal };
    // `minNumber` keeps fencing tokens increasing even if the lost voters had a newer configuration.
    printVoters(
      await changeVoters(
        await createQueryDriver(call),
        { change, promiseMs, minNumber: Date.now(), within: listOf(reports) },
        limits,
      ),
      call,
    );
    return EXIT.done;
  },
};

function consequencesOf(left: string, lost: readonly NodeId[]): readonly string[] {
  const gone = lost.join(', ');
  return [
    `${left} would continue without ${gone}. Consequences:`,
    `- The directories of ${gone} can never be used again.`,
    `- If one of ${gone} is still running and only partitioned, two members may lead at once. Stop them all first.`,
    `- Until new voters have joined, the loss of ${left} leaves every service without a leader.`,
    'Fencing tokens keep increasing.',
  ];
}

/** @throws GraftError `FOREIGN_VOTER` while two voter sets answer: a change cannot be undone, so it must not guess the set. */
async function queryVoters(call: CommandCall, limitMs: number): Promise<readonly Report[]> {
  await using poolClient = await VoterClient.open(await createQueryDriver(call), undefined, call.signal);
  const reports = await poolClient.reports({ timeoutMs: limitMs, signal: call.signal });
  const foreign = foreignVotersOf(reports);
  if (foreign.length === 0) return reports;
  throw new GraftError(
    'FOREIGN_VOTER',
    `${votersOf(reports).join(', ')} and ${foreign.join(', ')} belong to different voter sets, so nothing was changed: stop ` +
      'the voters that do not belong here, and try again',
  );
}

function listOf(reports: readonly Report[]): VoterList | undefined {
  return reports.flatMap(({ list }) => list ?? []).sort((one, other) => other.number - one.number)[0];
}

function longestPromise(reports: readonly Report[]): number {
  return Math.max(...reports.map(({ promiseMs }) => promiseMs));
}

function printVoters({ seats }: VoterList, { terminal }: { readonly terminal: Terminal }): void {
  const voters = seats.map(({ voter }) => voter);
  terminal.result({ voters }, [`the voters are ${voters.join(', ')} now`]);
}
