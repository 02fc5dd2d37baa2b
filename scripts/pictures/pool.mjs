// The dashboard of a real pool, while a new member waits for its share of the shards.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { chromium } from 'playwright-core';
import { builtPackage } from '../build/built-package.mjs';
import { NatsServer } from '../harness/nats-server.mjs';
import { Subprocess } from '../harness/subprocess.mjs';
import { ensureChromium } from '../install/ensure-chromium.mjs';

const VOTERS = ['v1', 'v2', 'v3'];
const SHARDS = 1_000;
const MEMBERS = 10;

async function work({ signal }) {
  if (!signal.aborted) await once(signal, 'abort');
}

/** Resolves with a PNG. */
export async function poolScreenshot() {
  const folder = join(await builtPackage(), 'dist');
  const { Pool } = await import(pathToFileURL(join(folder, 'pool/index.js')));
  const { NatsRpcDriver } = await import(pathToFileURL(join(folder, 'transport/nats/index.js')));
  const cwd = mkdtempSync(join(tmpdir(), 'graft-picture-'));
  const cleanups = [() => rmSync(cwd, { recursive: true })];
  try {
    const browser = await chromium.launch({ executablePath: (await ensureChromium()).path });
    cleanups.push(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 1_216, height: 600 } });
    page.setDefaultTimeout(120_000);
    const nats = await NatsServer.start();
    cleanups.push(() => nats.stop());
    const graft = (line) => {
      const args = [join(folder, 'cli/main.js'), ...line.split(' '), '--server', nats.url];
      const child = new Subprocess(process.execPath, args, { cwd });
      cleanups.push(() => child.stop());
      return child;
    };
    const startMember = async (number) => {
      const rpc = new NatsRpcDriver({ servers: nats.url });
      const pool = await Pool.join({ name: 'orders', member: `web-${number}`, rpc });
      cleanups.push(() => pool.close());
      pool.on('asyncError', () => undefined);
      for (const what of [{ shards: SHARDS }, 'nightly-report']) pool.lead(what, work).catch(() => undefined);
      return pool;
    };

    // The members come first. Otherwise the fastest one would get all shards, and need long to hand them over.
    const members = await Promise.all(Array.from({ length: MEMBERS - 1 }, (_, index) => startMember(index + 1)));
    for (const id of VOTERS)
      graft(`voters --id ${id} --voters ${VOTERS} --dir ${id} --initial-cluster-state new --promise 2s`);
    await Promise.any(members.map((pool) => new Promise((resolve) => pool.once('elected', resolve))));
    const [url] = await graft('dashboard --pool orders --listen 0 --interval 2s --timeout 5s').prints(/http:\S+\//);
    await page.goto(url);
    await page.locator('#spreads h2', { hasText: `over ${MEMBERS - 1} members, evenly spread` }).waitFor();
    await page.getByRole('searchbox').fill('417');
    await page.keyboard.press('Enter');
    await page.getByText('was led by').waitFor();
    await page.getByRole('searchbox').blur();

    await startMember(MEMBERS);
    await page
      .locator('#spreads h2', { hasText: `over ${MEMBERS} members, ${SHARDS / MEMBERS} still to move` })
      .waitFor();
    return await page.screenshot({ fullPage: true });
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup();
  }
}
