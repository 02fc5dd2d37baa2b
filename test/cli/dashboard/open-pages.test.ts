// The pages that listen to graft dashboard. None of them can make its memory grow.
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { describe, expect, test } from 'vitest';
import { Observation } from '../../../src/cli/dashboard/observation.js';
import { MAX_LISTENERS, OpenPages } from '../../../src/cli/dashboard/open-pages.js';

const GREETING = { cluster: 'jobs', version: '1.0.0', patienceMs: 2_000, stepDownToken: null };
const snapshot = (atMs: number) => new Observation(0).snapshot(atMs, 0);

/** A page that reads its events, or has stopped reading. */
class Page extends ServerResponse {
  readonly heard: string[] = [];
  isFull = false;

  constructor() {
    super(new IncomingMessage(new Socket()));
    Object.defineProperty(this, 'writableNeedDrain', { get: () => this.isFull });
  }

  override write(chunk: unknown): boolean {
    this.heard.push(String(chunk));
    return true;
  }

  get snapshots(): readonly number[] {
    return [...this.heard.join('').matchAll(/^event: snapshot\ndata: (.*)$/gm)].map(([, data = '{}']) => {
      const { atMs }: { readonly atMs: number } = JSON.parse(data);
      return atMs;
    });
  }
}

describe('a page that joins', () => {
  test('gets a greeting, the newest snapshot at once, and then each new one', () => {
    const audience = new OpenPages(GREETING);
    audience.publish(snapshot(1));
    audience.publish(snapshot(2));
    const page = new Page();
    audience.join(page);
    audience.publish(snapshot(3));
    expect(page.heard.join('')).toContain(`event: greeting\ndata: ${JSON.stringify(GREETING)}\n\n`);
    expect(page.snapshots).toEqual([2, 3]);
  });

  test('and leaves gets nothing more', () => {
    const audience = new OpenPages(GREETING);
    const page = new Page();
    audience.join(page);
    page.emit('close');
    audience.publish(snapshot(1));
    expect([audience.size, page.snapshots]).toEqual([0, []]);
  });
});

describe('a page that reads too slowly', () => {
  test('misses snapshots, which are not queued, and gets the newest when it reads again', () => {
    const audience = new OpenPages(GREETING);
    const page = new Page();
    audience.join(page);
    page.isFull = true;
    for (let atMs = 1; atMs <= 50; atMs++) audience.publish(snapshot(atMs));
    page.isFull = false;
    audience.publish(snapshot(51));
    expect(page.snapshots).toEqual([51]);
  });

  test('is disconnected after a hundred missed snapshots', () => {
    const audience = new OpenPages(GREETING);
    const page = new Page();
    audience.join(page);
    page.isFull = true;
    for (let atMs = 1; atMs <= 100; atMs++) audience.publish(snapshot(atMs));
    expect(page.destroyed).toBe(false);
    audience.publish(snapshot(101));
    expect(page.destroyed).toBe(true);
  });
});

test('the number of pages is limited', () => {
  const audience = new OpenPages(GREETING);
  for (let count = 0; count < MAX_LISTENERS; count++) {
    expect(audience.isFull).toBe(false);
    audience.join(new Page());
  }
  expect(audience.isFull).toBe(true);
});
