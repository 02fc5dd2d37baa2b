// The manual describes the current release. Only the pages about upgrades, formats and measurements name earlier ones.
import { expect, test } from 'vitest';
import { readPages } from './pages.ts';

const ALLOWED = [
  'CHANGELOG.md',
  'docs/internals/benchmarks.md',
  'docs/internals/formats.md',
  'docs/operations/upgrading.md',
];

/** A bare "0.4" may be a measurement, so a release is recognized by the word before it and the lack of a unit. */
const INTRODUCTION = /\b(?:releases?|versions?|runs?|ran|running|of|before|since|until|from|to|with|in|on|for)\s+/;
/** The releases before 1.0. */
const NUMBER = /0\.[0-6](?:\.\d)?(?!\.?\d)/;
const NO_UNIT = /(?!(?:\s+to\s+[\d.]+)?\s*(?:%|(?:[mµ]?s|seconds|times|[kKMG]i?B)\b))/;
const RELEASE = new RegExp(INTRODUCTION.source + NUMBER.source + NO_UNIT.source, 'gi');

function earlierReleasesIn(text: string): readonly string[] {
  return text.match(RELEASE) ?? [];
}

test('earlier releases are named only in the upgrade guide, the changelog, the formats and the benchmarks', async () => {
  const pages = (await readPages()).filter(({ path }) => !ALLOWED.includes(path));
  expect(pages.flatMap(({ path, text }) => earlierReleasesIn(text).map((each) => `${path}: ${each}`))).toEqual([]);
});

test('mutant: releases are found, and measurements are not', () => {
  expect(earlierReleasesIn('Release\n0.3 ignores it. A member of 0.2 stops, unless all run 0.4.0.')).toHaveLength(3);
  expect(earlierReleasesIn('a drift of 0.05, from 0.1 to 0.3 ms, in 0.2% of runs, on 0.0.0.0')).toEqual([]);
});
