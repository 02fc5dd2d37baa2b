import { GraftError } from '../../base/errors.js';
import type { NodeId } from '../../base/names.js';
import { STATUS_LIMIT_MS } from '../../client/cluster-client.js';
import { adviseCluster, type ClusterStatus, type ClusterTimings } from '../../client/index.js';
import { timingsSetting } from '../../core/tuning/advise-timings.js';
import type { Measured, Spread, TimingsVerdict } from '../../index.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit.js';
import { askingFlags, openClient } from '../flags/cluster-flags.js';
import { type Style, type Terminal, table } from '../output/terminal.js';
import { brief } from '../text/time-text.js';

export const tuneCommand: Command = {
  summary: 'checks the timings against what the nodes measure, and recommends better ones',
  usage: '--cluster NAME [options]',
  details:
    'Nodes measure how long heartbeats take there and back (the leader), how late their event loops are, and how long their\n' +
    'writes take. This asks all nodes, and prints their timings, their measurements, and timings that leave enough room for\n' +
    'the worst measurements, with the calculation. It changes nothing: set the timings yourself, the same on all nodes.\n' +
    '\n' +
    'too tight: leaders will lose their lease, or elections fail, although nothing is broken. Raise the timings.\n' +
    'fit: nothing has to be done. The recommended ones have room for two lost heartbeats and a bad day.\n' +
    'needlessly slack: after a crash, the next leader comes later than necessary. Lower them, unless you want it so.\n' +
    '\n' +
    "The measurements are from the past hour, and for writes since the node's start. Ask when the machines are busiest.\n" +
    'docs/operations/timings.md has the formulas.',
  examples: [
    'graft tune --cluster reports',
    'graft tune -c reports --json | jq .recommended',
    'graft tune -c reports >/dev/null; [ $? -ne 8 ] || page somebody    # 8: too tight',
  ],
  flags: askingFlags(STATUS_LIMIT_MS),
  exits: ['noLeader', 'unreachable', 'tooTight', 'unmeasured'],
  async run(call) {
    const { given, terminal, signal } = call;
    await using client = await openClient(call);
    const status = await client.status({ limitMs: given.durationMs('timeout'), signal });
    const tuned = adviseCluster(status);
    if (tuned === undefined) throw nothingToJudge(status);
    const { cluster, leader, term, nodes, missing, troubles } = status;
    const told = nodes.map(({ id, timings, measured }) => ({ id, timings, measured }));
    if (terminal.json) terminal.value({ cluster, leader, term, ...tuned, nodes: told, missing, troubles });
    else for (const line of tuneLines(status, tuned, terminal)) terminal.line(line);
    return exitCodeFor(tuned.verdict, leader);
  },
};

function exitCodeFor(verdict: TimingsVerdict, leader: NodeId | undefined): number {
  if (verdict === 'tooTight') return EXIT.tooTight;
  if (leader === undefined) return EXIT.noLeader;
  // Slack timings harm nobody.
  return verdict === 'notEnoughSamples' ? EXIT.unmeasured : EXIT.done;
}

function nothingToJudge({ cluster, missing }: ClusterStatus): GraftError {
  const silent = missing.length === 0 ? '' : `; no answer from ${missing.join(', ')}`;
  return new GraftError('DRIVER_FAILED', `no voter of cluster ${cluster} has told its timings${silent}`);
}

const VERDICTS: Readonly<Record<TimingsVerdict, readonly [text: string, style: Style]>> = {
  tooTight: ['the timings are too tight', 'red'],
  fits: ['the timings fit', 'green'],
  needlesslySlack: ['the timings are needlessly slack', 'yellow'],
  notEnoughSamples: ['not enough was measured yet', 'yellow'],
};

const SETTINGS = [
  ['electionTimeoutMinMs', '--election-timeout-min'],
  ['electionTimeoutMaxMs', '--election-timeout-max'],
  ['heartbeatIntervalMs', '--heartbeat-interval'],
] as const;

const QUANTITIES: readonly (readonly [quantity: keyof Measured, text: string])[] = [
  ['roundTrip', 'round trip'],
  ['eventLoopDelay', 'event loop late by'],
  ['persist', 'write'],
];

/** The result of `graft tune`, in lines for people. */
export function tuneLines(status: ClusterStatus, tuned: ClusterTimings, terminal: Terminal): readonly string[] {
  const { cluster, leader, term, missing, troubles } = status;
  const { verdict, timings, recommended, reasons } = tuned;
  const [text, style] = VERDICTS[verdict];
  const title = (each: string): string => terminal.paint('dim', each);
  return [
    `${terminal.paint('bold', cluster)}: ${leader ?? 'nobody'} leads, term ${term}; ${terminal.paint(style, text)}`,
    '',
    ...table([
      ['', 'present', 'recommended', 'graft run'].map(title),
      ...SETTINGS.map(([name, flag]) => [name, String(timings[name]), String(recommended?.[name] ?? ''), flag]),
    ]),
    '',
    ...table([
      ['measured', 'by', 'how often', 'p50', 'p99', 'three times', 'longest'].map(title),
      ...QUANTITIES.flatMap(([quantity, name]) => spreadRows(status, quantity, name)),
    ]),
    ...(missing.length > 0 ? ['', terminal.paint('red', `no answer from ${missing.join(', ')}`)] : []),
    '',
    ...table(reasons.map((reason) => [title(reason.about), reason.text])),
    ...(recommended === undefined || verdict === 'fits'
      ? []
      : ['', `to be set, on all nodes alike: ${timingsSetting(recommended)}`]),
    ...(troubles.length > 0 ? ['', ...troubles.map((each) => terminal.paint('yellow', `! ${each}`))] : []),
  ];
}

/** Makes one row for each node that has measured `quantity`. */
function spreadRows({ nodes }: ClusterStatus, quantity: keyof Measured, name: string): readonly (readonly string[])[] {
  const spreads = nodes.flatMap(({ id, measured }): readonly (readonly [string, Spread])[] =>
    measured === undefined || measured[quantity].count === 0 ? [] : [[id, measured[quantity]]],
  );
  return spreads.map(([id, { count, p50Ms, p99Ms, recurringMs, longestMs }], row) => [
    row === 0 ? name : '',
    id,
    String(count),
    ...[p50Ms, p99Ms, recurringMs, longestMs].map(brief),
  ]);
}
