/** The value below which `share` of the samples lie. It is always one of the samples (nearest rank). */
export function percentile(samples, share) {
  const sorted = samples.toSorted((one, other) => one - other);
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)];
}

export function median(samples) {
  return percentile(samples, 0.5);
}

/** Measures the subjects in alternating turns, and returns the samples of each. */
export async function inTurns(subjects, turns, measure) {
  const samples = subjects.map(() => []);
  for (let turn = 0; turn < turns; turn++) {
    for (const [index, subject] of subjects.entries()) samples[index].push(await measure(subject));
  }
  return samples;
}
