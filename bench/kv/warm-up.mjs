/** Rounds are compared in groups, since a single one varies by more than the growth that is looked for. */
const GROUP_ROUNDS = 3;
const STEADY_GROWTH = 1.05;

/**
 * Repeats `round` until the rates stop rising. How long V8 compiles depends on the processor, so no fixed time would do.
 * All systems take turns until the last one is steady, so that none is measured after less load or a longer pause.
 * @param round applies each load once to the named system, and resolves with the rates.
 * @returns the number of rounds, and the systems that have not become steady within `maxRounds`.
 */
export async function warmUp(names, round, maxRounds) {
  const rising = new Map(names.map((name) => [name, []]));
  let rounds = 0;
  for (; rising.size > 0 && rounds < maxRounds; rounds++) {
    for (const name of names) {
      const rates = await round(name);
      rising.get(name)?.push(rates);
      if (rising.has(name) && isSteady(rising.get(name))) rising.delete(name);
    }
  }
  return { rounds, unsteady: [...rising.keys()] };
}

function isSteady(rounds) {
  if (rounds.length < 2 * GROUP_ROUNDS) return false;
  const earlier = geometricMean(rounds.slice(-2 * GROUP_ROUNDS, -GROUP_ROUNDS).flat());
  return geometricMean(rounds.slice(-GROUP_ROUNDS).flat()) <= STEADY_GROWTH * earlier;
}

function geometricMean(values) {
  return Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);
}
