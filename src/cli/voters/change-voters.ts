import { GraftError } from '../../base/errors.js';
import { type NodeId, parseNodeId } from '../../base/names.js';
import { quorumSize } from '../../base/quorum.js';
import { changeVoters } from '../../pool/client/change-voters.js';
import { VoterClient } from '../../pool/client/pool-client.js';
import { foreignVotersOf, votersOf } from '../../pool/client/pool-overview.js';
import type { VoterList } from '../../pool/index.js';
import { pause } from '../../runtime/timeouts.js';
import type { Report } from '../../wire/pool/control.js';
import type { Command, CommandCall } from '../command.js';
import { EXIT, UsageError } from '../exit.js';
import { createQueryDriver, POOL_TRANSPORT_FLAGS, readTimeoutFlag, TIMEOUT_FLAG } from '../flags/pool-flags.js';
import type { Terminal } from '../output/terminal.js';
import { durationText } from '../text/time-text.js';

const DEFAULT_LIMIT_MS = 30_000;
/** Milliseconds that voters have to say how they are. */
const ANSWER_LIMIT_MS = 1_000;

const LIMIT_FLAG = {
  timeout: { value: 'TIME', help: 'how long it may take', default: durationText(DEFAULT_LIMIT_MS) },
} as const;

export const removeVoterCommand: Command = {
  summary: 'removes one of the voters, for good',
  usage: '--id ID [options]',
  details:
    'Leaders go on. A majority of the voters has to agree, and the others must be enough without this one. Then it ends, with\n' +
    'code 7, and its directory may be deleted. Go from five voters to three with two such commands.',
  examples: ['graft voters remove --id v5'],
  flags: [
    { title: 'What is changed', flags: { id: { value: 'ID', help: 'id of the voter' }, ...LIMIT_FLAG } },
    ...POOL_TRANSPORT_FLAGS,
  ],
  exits: ['refused', 'unreachable', 'unanswered'],
  async run(call) {
    const voter = parseNodeId(call.given.required('id'));
    const reports = await ask(call, ANSWER_LIMIT_MS);
    const voters = votersOf(reports);
    if (!voters.includes(voter)) throw new UsageError(`${voter} is not one of the voters (${voters.join(', ')})`);
    if (voters.length === 1) throw new UsageError(`${voter} is the only voter, and cannot be removed`);
    const limitMs = call.given.durationMs('timeout') ?? DEFAULT_LIMIT_MS;
    const change = { kind: 'remove', voter } as const;
    sayVoters(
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
  summary: 'lets the voters that are left go on, after most were lost for good',
  usage: '[--yes] [options]',
  details: [
    'While a majority of the voters is missing, no service has a leader. If they come back, everything goes on, and this',
    'command is not needed. If their disks are lost for good, only a person can know that.',
    '',
    'It shows which voters answer, and what it costs. With --yes it does it: those that answer go on without the others.',
    'Afterwards, start new voters with --add.',
  ].join('\n'),
  examples: ['graft voters begin-anew          # shows what it would do', 'graft voters begin-anew --yes'],
  flags: [
    { title: 'What is changed', flags: { yes: { help: 'does it' } } },
    { title: 'How it asks', flags: TIMEOUT_FLAG },
    ...POOL_TRANSPORT_FLAGS,
  ],
  exits: ['refused', 'unreachable', 'unanswered'],
  async run(call) {
    const { given, terminal, signal } = call;
    const limitMs = readTimeoutFlag(given);
    const before = await ask(call, limitMs);
    // A promise of a voter that has just died may last for so long.
    await pause(longestPromise(before), signal);
    const reports = await ask(call, limitMs);
    const voters = votersOf(reports);
    const left = reports.filter(({ membership, voter }) => membership === 'listed' && voters.includes(voter));
    const lost = voters
      .filter((voter) => !left.some((each) => each.voter === voter))
      .map((voter) => parseNodeId(voter));
    const names = left.map(({ voter }) => voter).join(', ');
    if (left.length === 0) {
      terminal.line(
        'no voter has votes left: stop all voters, empty all directories, and start all again. They meet anew',
      );
      return EXIT.refused;
    }
    if (left.length >= quorumSize(voters.length)) {
      terminal.line(
        `not needed: ${names} of ${voters.join(', ')} answer, and are a majority. Start the others with --replace`,
      );
      return EXIT.refused;
    }
    for (const line of costOf(names, lost)) terminal.line(line);
    if (!given.switch('yes')) {
      terminal.line('Nothing was changed. Do it with --yes');
      return EXIT.refused;
    }
    const change = { kind: 'forceRemove', voters: lost } as const;
    const promiseMs = longestPromise(reports);
    const limits = { timeoutMs: DEFAULT_LIMIT_MS + 2 * promiseMs, signal };
    // Tokens go on to rise, also if those that are lost had a newer list.
    sayVoters(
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

function costOf(left: string, lost: readonly NodeId[]): readonly string[] {
  const gone = lost.join(', ');
  return [
    `${left} would go on without ${gone}. What that costs:`,
    `- The directories of ${gone} never count again.`,
    `- If one of ${gone} still runs, and is only cut off, two members may lead at once. Stop them all first.`,
    `- Until new voters have joined, the loss of ${left} leaves every service without a leader.`,
    'Fencing tokens go on to rise.',
  ];
}

/** @throws GraftError `FOREIGN_VOTER` while two voter sets answer: a change cannot be undone, so it must not guess the set. */
async function ask(call: CommandCall, limitMs: number): Promise<readonly Report[]> {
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

function sayVoters({ seats }: VoterList, { terminal }: { readonly terminal: Terminal }): void {
  const voters = seats.map(({ voter }) => voter);
  if (terminal.json) terminal.value({ voters });
  else terminal.line(`the voters are ${voters.join(', ')} now`);
}
