/** Rounds are compared in groups, since a single one varies by more than the growth that is looked for. */
const GROUP_ROUNDS = 3;
const STEADY_GROWTH = 1.05;

/**
 * Repeats `round` until the rates stop rising. How long V8 compiles depends on the processor, so no fixed time would do.
 * @param round applies each load once, and resolves with the rates.
 * @returns whether the rates became steady within `maxRounds`.
 */
export async function warmUp(round, maxRounds) {
  const rounds = [];
  while (rounds.length < maxRounds) {
    rounds.push(await round());
    if (rounds.length < 2 * GROUP_ROUNDS) continue;
    const earlier = geometricMean(rounds.slice(-2 * GROUP_ROUNDS, -GROUP_ROUNDS).flat());
    if (geometricMean(rounds.slice(-GROUP_ROUNDS).flat()) <= STEADY_GROWTH * earlier) return true;
  }
  return false;
}

function geometricMean(values) {
  return Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);
}
