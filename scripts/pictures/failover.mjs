// The dashboard of a real cluster, just after its leader was killed.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';
import { builtPackage } from '../build/built-package.mjs';
import { NatsServer } from '../harness/nats-server.mjs';
import { Subprocess } from '../harness/subprocess.mjs';
import { ensureChromium } from '../install/ensure-chromium.mjs';

const VOTERS = ['a', 'b', 'c'];
/** Wide enough that the table of nodes is beside the ring. */
const VIEWPORT = { width: 1_200, height: 900 };
/** How long each leader is in office, so that both are visible on the timeline. */
const TERM_MS = 6_000;

/** Resolves with a PNG. */
export async function failoverScreenshot() {
  const main = join(await builtPackage(), 'dist/cli/main.js');
  const cwd = mkdtempSync(join(tmpdir(), 'graft-picture-'));
  const cleanups = [() => rmSync(cwd, { recursive: true })];
  try {
    const browser = await chromium.launch({ executablePath: (await ensureChromium()).path });
    cleanups.push(() => browser.close());
    const page = await browser.newPage({ viewport: VIEWPORT, reducedMotion: 'reduce' });
    const nats = await NatsServer.start();
    cleanups.push(() => nats.stop());
    const graft = (command, ...args) => {
      const common = ['--cluster', 'reports', '--server', nats.url];
      const child = new Subprocess(process.execPath, [main, command, ...common, ...args], { cwd });
      cleanups.push(() => child.stop());
      return child;
    };
    const work = ['sh', '-c', 'echo WORKING; exec sleep 600'];
    const nodes = VOTERS.map((id) =>
      graft('run', '--voters', VOTERS.join(), '--id', id, '--log', `${id}.json`, '--', ...work),
    );
    await Promise.any(nodes.map((node) => node.prints(/^WORKING/m)));
    const [url] = await graft('dashboard', '--listen', '0', '--interval', '100ms', '--timeout', '150ms').prints(
      /http:\S+\//,
    );
    await page.goto(url);
    await page.getByText('3 of 3 voters answer').waitFor();
    await sleep(TERM_MS);

    const leader = await shownLeader(page, VOTERS);
    await nodes[VOTERS.indexOf(leader)].stop('SIGKILL');
    await shownLeader(
      page,
      VOTERS.filter((id) => id !== leader),
    );
    await sleep(TERM_MS);
    const { y, height } = await page.locator('.timeline-card').boundingBox();
    return await page.screenshot({ clip: { x: 0, y: 0, width: VIEWPORT.width, height: y + height + 12 } });
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup();
  }
}

/** Waits until the headline names one of `ids` as the leader, and returns that id. */
async function shownLeader(page, ids) {
  const pattern = new RegExp(`\\b(${ids.join('|')}) leads`);
  return pattern.exec(await page.locator('#headline', { hasText: pattern }).textContent())[1];
}
