import { readPage } from '../../docs/pages.ts';
import { NODE_STATES } from './node-states.ts';
import { POOL_STATES } from './pool-states.ts';

/** One state of a deployment, as each tool gets to see it. */
export interface HealthState {
  /** Returns the exit code of `graft status`, and the tone of the dashboard's headline. */
  look(): { readonly code: number; readonly tone: string };
  /** Returns the metrics while all was well, and in this state. */
  scrapes(): Promise<readonly [string, string]>;
}

export const STATES = { ...NODE_STATES, ...POOL_STATES };

/** The rows of the table in expected.md. */
export const ROWS = (await readPage('test/cli/health/expected.md')).text
  .replace(/^.*?(?=^\| product \|)/ms, '')
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .slice(1)
  .map((line) => {
    const [, product = '', state = '', status = '', colour = '', alerts = ''] = line
      .split('|')
      .map((cell) => cell.trim());
    return { product, state, status, colour, alerts: alerts.match(/\w+/g)?.map((name) => `Graft${name}`) ?? [] };
  });
