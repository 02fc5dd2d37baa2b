// Every name in a page exists, and is public unless the page is about the internals. A path such as `node.status().work`
// is followed through the types. A bare name such as `work` only has to belong to some public type.
import { describe, expect, test } from 'vitest';
import { type Page, readPages } from '../pages.ts';
import { EXCEPTIONS } from './exceptions.ts';
import { Vocabulary } from './vocabulary.ts';

const vocabulary = new Vocabulary();

function unknownIn(page: Page): readonly string[] {
  return [...new Set(vocabulary.unknownIn(page).map(({ name, owner }) => (owner ? `${owner} ${name}` : name)))];
}

const unknown = (await readPages()).flatMap((page) => unknownIn(page).map((name) => ({ name, path: page.path })));

test('every name in the pages exists', () => {
  expect(
    unknown.filter(({ name }) => !EXCEPTIONS.includes(name)).map(({ path, name }) => `${path}: ${name}`),
    'correct the page, run `npm run api-report` for a new name of ours, or add a foreign one to exceptions.ts',
  ).toEqual([]);
});

test('every exception is needed', () => {
  expect(EXCEPTIONS.filter((exception) => !unknown.some(({ name }) => name === exception))).toEqual([]);
});

describe('a planted mistake', () => {
  const inGuide = (text: string) => unknownIn({ path: 'docs/guide/planted.md', text });
  const block = (code: string) => `\`\`\`\n${code}\n\`\`\``;

  test.each([
    ['a function that is not exported', '`%`', 'describeFailure', 'failureText'],
    ['a class that is reachable, but not exported', '`%`', 'Node', 'NodeApi'],
    ['an unknown method', '`node.%()`', 'lead', 'nope'],
    ['a method of another class', '`await node.%({ signal })`', 'stepDown', 'drain'],
    ['a static method', '`Pool.%`', 'join', 'start'],
    ['a method that a type omits', '`map.replica.%?.()`', 'trigger', 'propose'],
    ['a field of a result', '`host.status().%`', 'awaitingRestore', 'ttlMs'],
    ['a field that is called', '`node.%`', 'fencingToken', 'fencingToken()'],
    ['an option', '`%: 5`', 'retries', 'retrys'],
    ['an option in a call', '`pool.lead({ shards: 4, %: 1 }, work)`', 'maxMoves', 'maxMove'],
    ['a value', "`'%'`", 'relaxed', 'relaxd'],
    ['an error code', '`%`', 'NO_LEADER', 'NO_LEADERS'],
    ['an internal constant', '`%`', 'MAX_PAYLOAD_BYTES', 'MAX_MEMBERS'],
    ['a flag', '`% TIME`', '--grace', '--grace-time'],
    ['a flag of another command', '`graft status %`', '--json', '--stale'],
    ['a flag on a continued line', block('graft run --id a \\\n  % 5 -- ./job --own'), '--retries', '--retry'],
    ['a command', '`graft %`', 'status', 'state'],
    ['a subcommand', block('graft snapshot % a.snapshot'), 'save', 'take'],
    ['a variable', '`%`', 'GRAFT_TERM', 'GRAFT_TOKEN'],
    ['a variable in a block', block('export %=a'), 'GRAFT_VOTERS', 'GRAFT_VOTER'],
    ['a script', '`npm run % -- --list`', 'bench', 'benchmark'],
    ['a metric', '`%{id="a"}`', 'graft_is_leader', 'graft_leader'],
    ['an alert', '`%`', 'GraftMapFull', 'GraftMapIsFull'],
    ['an entry point', '`graft-election/%`', 'pool', 'pools'],
    ['an import from another entry point', block("import { % } from 'graft-election';"), 'Node', 'Pool'],
    ['an imported type', block("import {\n  Node,\n  type %,\n} from 'graft-election';"), 'Work', 'NodeApi'],
    ['a require', block("const { % } = require('graft-election/testing');"), 'World', 'failureText'],
  ])('is found: %s', (_kind, template, right, wrong) => {
    expect(inGuide(template.replace('%', right))).toEqual([]);
    expect(inGuide(template.replace('%', wrong))).toEqual([expect.stringContaining(wrong)]);
  });

  test('is found in a page about the internals, which may name private code', () => {
    const text = '`StepLoop.post()` and `StepLoops`';
    expect(unknownIn({ path: 'docs/internals/planted.md', text })).toEqual(['StepLoops']);
    expect(inGuide(text)).toEqual(['StepLoop.post()', 'StepLoops']);
  });
});
