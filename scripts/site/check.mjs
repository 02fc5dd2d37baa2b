// `npm run docs -- --check`. These are not vitest tests, because `npm test` must not need the site's tools.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { chromium } from 'playwright-core';
import { ensureChromium } from '../install/ensure-chromium.mjs';
import { serveSite } from './build.mjs';

/** A topic finds the manual's page first, and the name of a class its API page. */
const FIRST_RESULTS = {
  backup: 'docs/operations/backups.html',
  grantVote: 'docs/guide/elections.html',
  kubernetes: 'docs/operations/deploying.html',
  Node: '.Node.html',
  Replica: '.Replica.html',
};

/** A laptop's window, and the narrowest one that has two sidebars. */
const DESKTOP_WIDTHS = [1280, 1500];

/** Uses the search, the sidebar and a link to source code, as a reader would. */
export async function checkInBrowser(output) {
  const browser = await chromium.launch({ executablePath: (await ensureChromium()).path });
  // Below a path, as on GitHub Pages, where a link that starts at the server's root would break.
  const { server, url } = await serveSite(dirname(output));
  try {
    const page = await browser.newPage();
    const errors = [];
    page.on('pageerror', (error) => errors.push(error.message));
    page.on('response', (response) => response.status() >= 400 && errors.push(`${response.url()} is missing`));
    const follow = async (area, path) => {
      await page.locator(`${area} a[href$="${path}"]`).first().click();
      await page.waitForURL(({ pathname }) => pathname.endsWith(path));
    };
    const type = async (words) => {
      await page.getByRole('button', { name: 'Search' }).click();
      await page.keyboard.insertText(words);
    };
    const search = async (words, path) => {
      await type(words);
      await follow('dialog', path);
    };

    const home = `${url}${basename(output)}/`;
    for (const [words, path] of Object.entries(FIRST_RESULTS)) {
      await page.goto(home);
      await type(words);
      // Results load in any order, so wait for the link of the first one.
      const first = await page.locator('.pagefind-ui__result').first().locator('a').first().getAttribute('href');
      assert.ok(first.endsWith(path), `the search for ${words} finds ${first} before ${path}`);
    }

    await checkSearchDialog(page, `${home}docs/operations/backups.html`, type);

    await page.goto(home);
    for (const width of DESKTOP_WIDTHS) {
      await page.setViewportSize({ width, height: 800 });
      assert.deepEqual(await clippedListings(page), [], `the README's code is clipped at ${width} pixels`);
    }

    await search('ReplicatedMap', '.ReplicatedMap.html');
    await page.locator('.imports').getByText("import { ReplicatedMap } from 'graft-election/replica';").waitFor();
    await follow('.site-menu', 'examples/index.html');
    await follow('.col-content', 'election/service.mjs.html');
    await page.locator('pre').getByText('Node.start(').waitFor();

    await page.setViewportSize({ width: 390, height: 800 });
    await search('--tlsca', 'docs/reference/cli.html');
    await search('LOG_LOCKED', 'docs/reference/errors.html');
    await page.getByRole('table').first().waitFor();
    assert.equal(
      await page.evaluate(() => document.documentElement.scrollWidth),
      390,
      'the page is wider than a phone',
    );
    assert.deepEqual(errors, []);
  } finally {
    await browser.close();
    server.close();
  }
}

/** In both themes, the labels of results can be read, and a link into the current page closes the dialog. */
async function checkSearchDialog(page, url, type) {
  const lightness = (colour) => Math.max(...colour.match(/\d+/g).slice(0, 3));
  for (const colorScheme of ['dark', 'light']) {
    await page.emulateMedia({ colorScheme });
    await page.goto(url);
    await type('backup');
    const label = page.locator('.pagefind-ui__result-tag').first();
    const colours = await label.evaluate((tag) => [getComputedStyle(tag).color, getComputedStyle(tag).backgroundColor]);
    const [text, ground] = colours.map(lightness);
    assert.ok(Math.abs(text - ground) > 128, `"Covers:" is ${colours.join(' on ')} in the ${colorScheme} theme`);
    await page.locator('dialog a[href*="backups.html#"]').first().click();
    await page.locator('#tsd-search').waitFor({ state: 'hidden' });
    // TypeDoc covers the page, and stops it from scrolling, while the dialog is open.
    await page.locator('.col-content h1').click();
    assert.notEqual(await page.evaluate(() => getComputedStyle(document.body).overflow), 'hidden');
  }
}

/** Returns the first line of each listing that has to be scrolled sideways. */
async function clippedListings(page) {
  const listings = page.locator('.col-content pre');
  await listings.first().waitFor();
  return await listings.evaluateAll((all) =>
    all.filter((pre) => pre.scrollWidth > pre.clientWidth).map((pre) => pre.textContent.split('\n')[0]),
  );
}

const BROKEN_PROJECT = {
  'package.json': '{ "name": "broken", "version": "1.0.0", "exports": { ".": { "types": "./dist/index.d.ts" } } }',
  'tsconfig.build.json': JSON.stringify({
    compilerOptions: { lib: ['es5'], types: [], rootDir: 'src', declaration: true },
    include: ['src'],
  }),
  'README.md':
    '# Home\n[a](no-page.md) [b](docs/README.md#no-heading) ![c](no-image.png) [d](src/no-source.ts) [e](#no-escape-50%faster)',
  'docs/README.md': '# Valid: `--links`\n[a](../README.md#home) [b](#valid---links) [c](../src) [d](../src/index.ts)',
  'src/index.ts': `
    /** {@link noName}, {@link hidden}, docs/no-guide.md and docs/README.md#no-section. */
    export const broken = 1;
    /** {@link broken} and docs/README.md. */
    export const valid = 2;
    export function noComment() {}
    /** {@link valid.noMember} */
    const hidden = 3;`,
};
const FAULTS = [
  'no-page',
  'no-heading',
  'no-image',
  'no-source',
  'no-escape',
  'noName',
  'hidden',
  'no-guide',
  'no-section',
  'noComment',
  'noMember',
];

/** Builds a small project with one fault of each kind. The build must report these, and nothing else. */
export function checkBrokenProject() {
  const root = mkdtempSync(join(tmpdir(), 'graft-site-'));
  try {
    for (const [path, text] of Object.entries(BROKEN_PROJECT)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
    }
    const command = join(import.meta.dirname, '../site.mjs');
    const env = { ...process.env, GIT_CEILING_DIRECTORIES: dirname(root) };
    const build = () => spawnSync(process.execPath, [command], { cwd: root, env, encoding: 'utf8' });
    assert.match(build().stderr, /Run this in a clone/);
    execFileSync('git', ['init', '--quiet'], { cwd: root });
    const { status, stderr } = build();
    assert.equal(status, 1, stderr);
    const problems = stderr.split('\n').filter((line) => line.startsWith('- '));
    for (const fault of FAULTS)
      assert.ok(
        problems.some((line) => line.includes(fault)),
        `${fault} is not reported:\n${stderr}`,
      );
    assert.deepEqual(
      problems.filter((line) => !FAULTS.some((fault) => line.includes(fault))),
      [],
    );
  } finally {
    rmSync(root, { recursive: true });
  }
}
