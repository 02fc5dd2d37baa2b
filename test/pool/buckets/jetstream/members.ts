import { onTestFinished } from 'vitest';
import { Pool, type PoolOptions, type Work } from '../../../../src/pool/index.ts';

/** A member of a pool, with what it has told. */
export interface Member {
  readonly pool: Pool;
  /** The codes of its errors. */
  readonly codes: string[];
  /** The tokens with which it was elected. */
  readonly tokens: number[];
}

/** Joins a pool, and leads the election whenever it can. */
export async function joinAndLead(options: PoolOptions, election: string): Promise<Member> {
  const pool = await Pool.join(options);
  onTestFinished(() => pool.close());
  const codes: string[] = [];
  const tokens: number[] = [];
  // A busy machine may block the event loop.
  pool.on('asyncError', ({ code }) => code !== 'EVENT_LOOP_BLOCKED' && codes.push(code));
  pool.on('elected', ({ term }) => tokens.push(term));
  // It rejects when the connection is closed for good.
  pool.lead(election, untilAborted).catch(() => undefined);
  return { pool, codes, tokens };
}

const untilAborted: Work = ({ signal }) =>
  new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));

/** Notes every instant at which two members lead the election `nightly`. */
export function watchLeases(members: readonly Member[]): readonly string[] {
  const overlaps: string[] = [];
  const look = () => {
    const tokens = members.flatMap(({ pool }) => pool.fencingToken('nightly') ?? []);
    if (tokens.length > 1) overlaps.push(tokens.join(' and '));
  };
  const watching = setInterval(look, 1);
  onTestFinished(() => clearInterval(watching));
  return overlaps;
}
