import { checkOptions, type OptionNames } from '../../base/options.ts';
import {
  Bench,
  DEFAULT_LIMITS,
  type DriverCapabilities,
  type DriverCase,
  NO_CAPABILITIES,
  type SuiteLimits,
  type SuiteNetwork,
} from './bench.ts';
import { CHANNEL_CASES, PEER_CHANNEL_CASES } from './channel-cases.ts';
import { CONTROL_CASES } from './control-cases.ts';
import { CLUSTER_CASES, CONTENT_CASES, DELIVERY_CASES } from './delivery-cases.ts';
import { CLOSE_CASES, START_CASES } from './lifecycle-cases.ts';
import { NAMED_CHANNEL_CASES } from './named-channel-cases.ts';
import { PEER_CASES } from './peer-cases.ts';

/**
 * The two functions of a test runner that the suite needs. vitest, node:test, jest and mocha (`test: it`) have them.
 */
export interface SuiteRunner {
  readonly describe: (name: string, declare: () => void) => unknown;
  readonly test: (name: string, run: () => Promise<void>) => unknown;
}

/** Options of {@link describeRpcDriver}. */
export interface DriverSuiteOptions {
  readonly runner: SuiteRunner;
  /** The name of the driver in the titles of the tests. */
  readonly name: string;
  /** Called once for each case. */
  readonly createNetwork: () => SuiteNetwork | Promise<SuiteNetwork>;
  /** The guarantees of the driver beyond the contract. Each one adds tests. Default: none. */
  readonly capabilities?: Partial<DriverCapabilities>;
  readonly limits?: Partial<SuiteLimits>;
}

const OPTIONS: OptionNames<DriverSuiteOptions> = {
  runner: true,
  name: true,
  createNetwork: true,
  capabilities: true,
  limits: true,
};
const CAPABILITIES: OptionNames<DriverCapabilities> = {
  reliable: true,
  ordered: true,
  unrepeated: true,
  sharedIds: true,
  interop: true,
  injectable: true,
  changingPeers: true,
  peerChannels: true,
  namedChannels: true,
  channels: true,
  administration: true,
};
const LIMITS: OptionNames<SuiteLimits> = { timeoutMs: true, quietMs: true, largestPositionBytes: true };

/**
 * Declares the tests that every `RpcDriver` must pass (docs/reference/drivers.md).
 *
 * @example
 * describeRpcDriver({
 *   runner: { describe, test },
 *   name: 'MyRpcDriver',
 *   createNetwork: () => ({ createDriver: () => new MyRpcDriver(), close: async () => {} }),
 *   capabilities: { reliable: true, ordered: true },
 * });
 */
export function describeRpcDriver(options: DriverSuiteOptions): void {
  checkOptions(options, { call: 'describeRpcDriver', prefix: '', names: OPTIONS });
  // A misspelled capability would silently leave its tests out.
  checkOptions(options.capabilities ?? {}, { prefix: 'capabilities.', names: CAPABILITIES });
  checkOptions(options.limits ?? {}, { prefix: 'limits.', names: LIMITS });
  const { runner, name, createNetwork } = options;
  const capabilities = { ...NO_CAPABILITIES, ...options.capabilities };
  const limits = { ...DEFAULT_LIMITS, ...options.limits };
  const groups: readonly (readonly [string, readonly DriverCase[]])[] = [
    ['start', START_CASES],
    ['content', CONTENT_CASES],
    ['delivery', DELIVERY_CASES],
    ['clusters', CLUSTER_CASES],
    ['changing peers', PEER_CASES],
    ['peer channels', PEER_CHANNEL_CASES],
    ['named channels', NAMED_CHANNEL_CASES],
    ['channels', CHANNEL_CASES],
    ['administration', CONTROL_CASES],
    ['close', CLOSE_CASES],
  ];
  runner.describe(`${name} keeps the contract of RpcDriver`, () => {
    for (const [group, cases] of groups) {
      // Some runners reject a group without tests.
      if (!cases.some(({ claimedBy }) => claimedBy?.(capabilities) ?? true)) continue;
      runner.describe(group, () => {
        for (const { title, claimedBy, run } of cases) {
          if (claimedBy !== undefined && !claimedBy(capabilities)) continue;
          runner.test(title, async () => {
            const bench = new Bench(await createNetwork(), capabilities, limits);
            try {
              await run(bench);
            } finally {
              await bench.dispose();
            }
          });
        }
      });
    }
  });
}
