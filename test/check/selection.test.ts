import { expect, test } from 'vitest';
import { selectTests } from '../../scripts/check/selection.mjs';

const CLIENT = 'test/kv/client/processes.long.test.ts';
const SERVER = 'test/kv/server/tokens.live.full.test.ts';
const NODE = 'test/election/node/close.test.ts';
const BELOW_NODE = 'test/election/node/go-graft/nats.live.test.ts';
const TESTS = [CLIENT, SERVER, NODE, BELOW_NODE, 'test/nodes/similar-name.test.ts'];

test.each([
  ['no change selects nothing', [], []],
  ['a source file selects its mirror, with the folders below', ['src/election/node/node.ts'], [NODE, BELOW_NODE]],
  ['a subfolder selects only its own mirror', ['src/kv/client/kv-client.ts'], [CLIENT]],
  ['a folder without a mirror selects that of its parent', ['src/kv/protocol/a/b.ts'], [CLIENT, SERVER]],
  ['a helper selects its folder', ['test/kv/server/served-map.ts'], [SERVER]],
  ['a test file selects only itself', [NODE], [NODE]],
  ['a deleted test file selects nothing', ['test/election/node/deleted.test.ts'], []],
  ['a file is selected once', ['src/kv/index.ts', 'src/kv/client/kv-client.ts', CLIENT], [CLIENT, SERVER]],
])('%s', (_, changed, selected) => {
  expect(selectTests(changed, TESTS)).toEqual({ selected, unmatched: [] });
});

test('changes outside the mirror select nothing, and are reported', () => {
  const changed = ['README.md', 'docs/node/a.md', 'src/index.ts', 'src/new/a.ts', 'test/fixtures/a/b.json'];
  expect(selectTests(changed, TESTS)).toEqual({ selected: [], unmatched: changed });
});
