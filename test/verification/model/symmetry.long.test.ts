// More of symmetry.full.test.ts: what is taken for one state hides no harm.
import { describe, expect, test } from 'vitest';
import { configurationNamed } from './configurations.ts';
import * as opened from './opened-model.ts';

describe('with and without telling apart who is who, each mutant takes as many steps', () => {
  const symmetric = opened.BUGS.filter(({ configuration }) => configurationNamed(configuration).symmetric);
  test.each(symmetric)('$name', ({ configuration: name, make }) => {
    const configuration = configurationNamed(name);
    const folded = opened.check(configuration, { make }).story;
    const whole = opened.check({ ...configuration, symmetric: false }, { make }).story;
    expect(folded?.harm).toBeDefined();
    expect(whole?.harm).toBe(folded?.harm);
    expect(whole?.steps.length).toBe(folded?.steps.length);
  });
});
