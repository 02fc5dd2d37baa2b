import { expect, test } from 'vitest';
import { shortIds } from '../../../src/cli/dashboard/page/members.ts';

test.each([
  [
    ['a', 'b'],
    ['a', 'b'],
  ],
  [['reports-worker-prod-0'], ['…s-worker-prod-0']],
  [
    ['reports-worker-prod-2', 'reports-worker-prod-10'],
    ['…s-worker-prod-2', '…-worker-prod-10'],
  ],
  [
    ['one.reports.example.com', 'two.reports.example.com'],
    ['one.reports.exa…', 'two.reports.exa…'],
  ],
  [
    ['reports-worker-prod-a.reports.example', 'reports-worker-prod-b.reports.example'],
    ['…-worker-prod-a…', '…-worker-prod-b…'],
  ],
])('%j are shown as %j', (ids, labels) => {
  expect(shortIds(ids)).toEqual(labels);
});
