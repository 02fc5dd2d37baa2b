// Every program that the pages for users show is compiled, and those that can run by themselves are run.
import { describe, expect, test } from 'vitest';
import { asFiles, codeBlocks } from './code-blocks.ts';
import { isReleasedManual, readPages, USER_PAGES } from './pages.ts';
import { RunningService } from './running-service.ts';
import { UserProject } from './user-project.ts';

/** test/transport/suite.full.test.ts runs the example driver with the conformance suite. */
const DRIVER_EXAMPLE = /EventHubRpcDriver/;

const pages = await readPages();
const blocks = pages.filter(({ path }) => USER_PAGES.test(path)).flatMap(({ path, text }) => codeBlocks(path, text));
const programs = blocks.filter(({ language, code }) => /^[jt]s$/.test(language) && !DRIVER_EXAMPLE.test(code));
const printing = programs.filter(({ mark }) => mark === 'runs: as printed below');

describe('the code of the pages for users', () => {
  test('is marked as checked, or as also run', () => {
    expect(programs.length).toBeGreaterThan(30);
    for (const { page, line, mark = '' } of programs) expect(mark, `${page}:${line}`).toMatch(/^(?:checked|runs: )/);
  });

  test('compiles under strict options, against the types of this library', async () => {
    await using project = await UserProject.create();
    // The long tests of SQLite install drizzle, and compile its example.
    // The README's handler is a fragment without types, which readme.live.test.ts compiles as a `Handler`.
    const checked = programs.filter(
      ({ code, mark }) => !code.includes("from 'drizzle-orm/") && mark !== 'runs: in service.mjs',
    );
    // The manual of 3.0 reads `unpinned` from the result of restoreAll(), which no longer unpins a group.
    const supported = checked.filter(({ code }) => !(isReleasedManual && code.includes('unpinned')));
    expect(await project.complaints(asFiles(supported))).toBe('');
  });

  test('mutant: code that does not fit the library is complained about', async () => {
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

  test.each(printing)('at $page:$line prints what stands below it', async (block) => {
    await using project = await UserProject.create();
    await using service = new RunningService(await project.program('shown', block.code), [], project.folder);
    expect(await service.end(), service.output).toBe(0);
    const printed = blocks[blocks.indexOf(block) + 1];
    expect(printed?.language).toBe('text');
    expect(service.output).toBe(printed?.code);
  });
});
