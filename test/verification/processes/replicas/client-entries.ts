import type { RegisterOperation } from '../../../../src/testing/index.ts';

/** Something that a client of a replicated map has done, with the time by the clock that all processes share. */
export type ClientEntry = { readonly atUs: number; readonly number: number } & (
  | {
      readonly kind: 'call';
      readonly operation: RegisterOperation['kind'];
      readonly key: string;
      /** The value that it writes. No other call writes the same one. */
      readonly value: string;
    }
  /** The value that was read or replaced; null if there was none. */
  | { readonly kind: 'return'; readonly result: string | null }
  | { readonly kind: 'failure'; readonly code: string; readonly message: string }
);

/** Failures after which an operation has certainly not taken effect, and never will. */
const WITHOUT_EFFECT = ['NO_LEADER', 'NO_ANSWER', 'BUSY', 'NODE_CLOSED'];

/** Returns the operations of one process, for `checkRegisters`. Entries of other kinds are skipped. */
export function operationsIn(
  entries: readonly (ClientEntry | { readonly kind: string })[],
): readonly RegisterOperation[] {
  const told = entries.filter(isOfClient);
  const ends = new Map(told.flatMap((entry) => (entry.kind === 'call' ? [] : [[entry.number, entry] as const])));
  return told.flatMap((entry): readonly RegisterOperation[] => {
    if (entry.kind !== 'call') return [];
    const { number, operation: kind, key, value, atUs: calledAt } = entry;
    const end = ends.get(number);
    if (end?.kind === 'failure' && (kind === 'read' || WITHOUT_EFFECT.includes(end.code))) return [];
    const found = end?.kind === 'return' ? (end.result ?? undefined) : undefined;
    const call = { key, calledAt, returnedAt: end?.kind === 'return' ? end.atUs : undefined };
    if (kind === 'read') return [{ ...call, kind, value: found }];
    if (kind === 'write') return [{ ...call, kind, value }];
    // Without an answer it is unknown which value it has replaced, so it may have replaced any.
    if (call.returnedAt === undefined) return [{ ...call, kind: 'write', value }];
    return [{ ...call, kind, expected: found, value, succeeded: true }];
  });
}

function isOfClient(entry: ClientEntry | { readonly kind: string }): entry is ClientEntry {
  return ['call', 'return', 'failure'].includes(entry.kind);
}
