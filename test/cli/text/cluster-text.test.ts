// The words of graft watch and graft dashboard for a warning that has ended.
import { expect, test } from 'vitest';
import { changeText } from '../../../src/cli/text/cluster-text.ts';
import { changesBetween } from '../../../src/client/cluster-status.ts';
import { leading, type Report, statusOf } from '../dashboard/reports.ts';

const replica = { counts: false, lastIndex: 0, commitIndex: 0, appliedIndex: 0 };

function endings(before: Report, ...after: readonly Report[]): readonly string[] {
  const now = statusOf(2, leading('a', 1), ...after);
  return changesBetween(statusOf(1, leading('a', 1), before), now)
    .filter(({ kind }) => kind === 'troubleOver')
    .map((change) => changeText(change, now, { paint: (_style, text) => text }));
}

test('a replica that has caught up counts now; twin: that is not said of one that has fallen silent', () => {
  expect(endings({ id: 'c', replica }, { id: 'c', replica: { ...replica, counts: true } })).toEqual(['c counts now']);
  expect(endings({ id: 'c', replica })).toEqual(['it is unknown whether c counts now']);
});

test('a node whose work had failed stands for election again', () => {
  expect(endings({ id: 'c', work: 'failed' }, { id: 'c' })).toEqual(['c stands for election again']);
});

test('any other warning is quoted, without its advice', () => {
  expect(endings({ id: 'x' })).toEqual(['the warning "x takes part but is not a voter" has ended']);
});
