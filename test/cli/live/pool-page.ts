// What the tests of graft dashboard --pool share.
import { once } from 'node:events';
import { expect, vi } from 'vitest';
import type { Visit } from './browser.ts';

export const LIMIT = { timeout: 90_000, interval: 200 };

export async function work({ signal }: { readonly signal: AbortSignal }): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}

export async function shows({ page }: Visit, selector: string, pattern: RegExp): Promise<void> {
  await vi.waitFor(async () => expect(await page.textContent(selector)).toMatch(pattern), LIMIT);
}

export async function find({ page }: Visit, shard: string): Promise<void> {
  await page.getByRole('searchbox').fill(shard);
  await page.keyboard.press('Enter');
}
