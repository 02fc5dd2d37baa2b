// Every program that the pages for users show is compiled, and those that can run by themselves are run.
import { describe, expect, test } from 'vitest';
import { asFiles, codeBlocks } from './code-blocks.js';
import { readPage } from './pages.js';
import { RunningService } from './running-service.js';
import { UserProject } from './user-project.js';

const PAGES = [
  'README.md',
  'docs/reference/errors.md',
  'docs/guide/elections.md',
  'docs/guide/pools.md',
  'docs/guide/elections.md',
  'docs/reference/options.md',
  'docs/guide/pools.md',
  'docs/guide/replicas.md',
  'docs/guide/testing.md',
];

/** Besides code: commands to type, statements for a database, and what a program prints. */
const NO_PROGRAMS = ['sh', 'sql', 'text'];

const blocks = (await Promise.all(PAGES.map(readPage))).flatMap(({ path, text }) => codeBlocks(path, text));
const programs = blocks.filter(({ language }) => !NO_PROGRAMS.includes(language));

describe('the code of the pages for users', () => {
  test('is JavaScript or TypeScript, and each piece says whether it is checked or also run', () => {
    expect([...new Set(programs.map(({ page }) => page))]).toEqual(PAGES);
    for (const { page, line, language, mark = '' } of programs) {
      expect(language, `${page}:${line}`).toMatch(/^[jt]s$/);
      expect(mark, `${page}:${line}`).toMatch(
        /^(?:checked: .*|runs: three processes|runs: three copies that vote|runs: any number of copies|runs: copies on JetStream|runs: while NATS is away|runs: three replicas|runs: as printed below)$/,
      );
    }
  });

  test('compiles under strict options, against the types of this library', async () => {
    await using project = await UserProject.create();
    expect(await project.complaints(asFiles(programs))).toBe('');
  });

  test('twin: code that does not fit the library is complained about', async () => {
    await using project = await UserProject.create();
    const complaints = await project.complaints(
      new Map([
        ['wrong.ts', "import { Node } from 'graft-election';\nawait Node.start({ id: undefined, voters: ['a'] });\n"],
        ['right.ts', "import { GraftError } from 'graft-election';\nconsole.log(GraftError.name);\n"],
      ]),
    );
    expect(complaints).toMatch(/wrong\.ts\(2,/);
    expect(complaints).not.toContain('right.ts');
  });

  test.each(programs.filter(({ mark }) => mark === 'runs: as printed below'))(
    'at $page:$line prints what stands below it',
    async (block) => {
      await using project = await UserProject.create();
      await using service = new RunningService(await project.program('shown', block.code), [], project.folder);
      expect(await service.end(), service.output).toBe(0);
      const printed = blocks[blocks.indexOf(block) + 1];
      expect(printed?.language).toBe('text');
      expect(service.output).toBe(printed?.code);
    },
  );
});
