import type { CopyFinding, RecoveryOutcome, SurvivingCopy } from '../../../src/host/core/surviving-copies.ts';

export const READ_FAULT_INVARIANTS = {
  salvageable: 'a copy with data is dropped only if both reads found it damaged',
  agreed: 'a copy with data is dropped only with consent',
  reported: 'a copy that the catalogue will drop is called lost',
  finishes: 'lasting damage does not block a recovery',
} as const;

const RECOVERIES = 2;

/**
 * Tries every fault at both reads of a copy, the review and the write, in consecutive recoveries.
 * @param intact the outcome of a read without a fault.
 * @returns the first violation.
 */
export function checkReadFaults(Copy: typeof SurvivingCopy, intact: RecoveryOutcome): string | undefined {
  const findings: readonly CopyFinding[] = [intact, 'damaged', 'unreadable'];
  const pairs = findings.flatMap((first) => findings.map((second) => [first, second] as const));
  const explore = (earlier: readonly string[], isDropped: boolean): string | undefined => {
    if (earlier.length === RECOVERIES) return undefined;
    for (const [first, second] of pairs) {
      const reviewed = Copy.decide(first, { isDropped, reviewed: undefined });
      const outcome = reviewed === 'abort' ? reviewed : Copy.decide(second, { isDropped, reviewed });
      const isDamaged = first === 'damaged' && second === 'damaged';
      const dropsData = outcome === 'lost' && intact !== 'lost' && !isDropped;
      const asks = (hasCopies: boolean): boolean =>
        Copy.needsConsent(first, { isDropped, reviewed: undefined }, hasCopies);
      const broken =
        (dropsData && !isDamaged && 'salvageable') ||
        (dropsData && !(asks(true) && asks(false)) && 'agreed') ||
        (outcome !== 'lost' && isDropped && 'reported') ||
        (outcome === 'abort' && isDamaged && 'finishes');
      const story = [...earlier, `the reads find ${first} and ${second}, and the result is ${outcome}`];
      if (broken) return `${READ_FAULT_INVARIANTS[broken]}: ${story.join('; then ')}`;
      const violation = explore(story, isDropped || outcome === 'lost');
      if (violation !== undefined) return violation;
    }
    return undefined;
  };
  return explore([], false);
}
