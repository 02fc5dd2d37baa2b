import { defineConfig } from 'vitest/config';

/** Real servers, processes and pages. Most of their time is waiting, so several files run at a time. */
const overRealServers = [
  'test/bench/command-line.test.ts',
  'test/chaos/command-line.test.ts',
  'test/chaos/link.test.ts',
  'test/chaos/nats-network.test.ts',
  'test/chaos/register.test.ts',
  'test/cli/live/**/*.test.ts',
  'test/client/accounts.test.ts',
  'test/client/http.test.ts',
  'test/client/nats.test.ts',
  'test/demo/**/*.test.ts',
  'test/deploy/kubernetes/pools.test.ts',
  'test/deploy/systemd/command-line.test.ts',
  'test/docs/cli.test.ts',
  'test/docs/client.test.ts',
  'test/docs/dashboard.test.ts',
  'test/docs/observability.test.ts',
  'test/docs/pools.test.ts',
  'test/docs/readme.test.ts',
  'test/docs/replica.test.ts',
  'test/docs/simulation.test.ts',
  'test/drivers/http/**/*.test.ts',
  'test/drivers/nats/**/*.test.ts',
  'test/jetstream/**/*.test.ts',
  'test/peer/nats.test.ts',
  'test/pool/nats/**/*.test.ts',
  'test/replica/nats/**/*.test.ts',
  'test/simulation/bugs/caught.test.ts',
];
/** Real clocks decide these: somebody was blocked or stopped for so long. Few files at a time, so that none starves another. */
const onRealTime = ['test/processes/**/*.test.ts', 'test/thread/**/*.test.ts'];
/** `npm test` leaves these out, `npm run test:all` runs them as well. */
const long = 'test/**/*.long.test.ts';
/** These need Go: `npm run test:interop`. */
const withGo = 'test/interop/**';

const common = {
  testTimeout: 60_000,
  hookTimeout: 60_000,
  setupFiles: ['test/support/end-on-sigterm.ts'],
};

// With `isolate: false` files share the modules that are loaded: to load them anew costs more than most files do.
export default defineConfig({
  test: {
    projects: [
      {
        test: {
          ...common,
          name: 'at any speed',
          include: ['test/**/*.test.ts'],
          exclude: [withGo, long, ...overRealServers, ...onRealTime],
          sequence: { groupOrder: 0 },
          // They compute all the time. The default would leave one processor idle.
          maxWorkers: '100%',
          // With all their seeds, some take minutes on a busy machine.
          testTimeout: 300_000,
          isolate: false,
        },
      },
      {
        test: {
          ...common,
          name: 'over real servers',
          include: overRealServers,
          exclude: [withGo, long],
          sequence: { groupOrder: 1 },
          maxWorkers: 5,
          isolate: false,
        },
      },
      {
        test: {
          ...common,
          name: 'on real time',
          include: onRealTime,
          exclude: [withGo, long],
          sequence: { groupOrder: 2 },
          maxWorkers: 3,
        },
      },
      {
        test: {
          ...common,
          name: 'long',
          include: [long],
          exclude: [withGo],
          sequence: { groupOrder: 3 },
          maxWorkers: 1,
        },
      },
    ],
  },
});
