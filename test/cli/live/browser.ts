import { readFile } from 'node:fs/promises';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { ensureChromium } from '../../../scripts/install/ensure-chromium.mjs';

/** A visit to the page, with all errors in it. Closed at the end of the block that holds it. */
export class Visit implements AsyncDisposable {
  readonly page: Page;
  /** The browser's errors, and all requests to origins other than the page's. */
  readonly complaints: string[] = [];

  constructor(page: Page, origin: string) {
    this.page = page;
    page.setDefaultTimeout(30_000);
    page.on('console', (message) => {
      if (['error', 'warning'].includes(message.type())) this.complaints.push(message.text());
    });
    page.on('pageerror', (error) => this.complaints.push(String(error)));
    page.on('request', (request) => {
      if (new URL(request.url()).origin !== origin) this.complaints.push(`asked for ${request.url()}`);
    });
  }

  /** Returns every text whose contrast to its background is less than 4.5 to 1, with its contrast. */
  async faintTexts(): Promise<readonly string[]> {
    return await this.page.evaluate(await readFile(new URL('faint-texts.browser.js', import.meta.url), 'utf8'));
  }

  /** Returns the number of pixels by which the page is wider than the screen. */
  async overflowPx(): Promise<number> {
    const widthPx = await this.page.evaluate<number>('document.documentElement.scrollWidth');
    // Not the width of the window itself, which grows with the page on a phone.
    return widthPx - (this.page.viewportSize()?.width ?? 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.page.context().close();
  }
}

/** A host name of a stranger that points to this machine. */
export const REBOUND = 'rebound.example';

/** A real Chromium without a window. It is installed first if there is none. */
export class TestBrowser implements AsyncDisposable {
  readonly #browser: Browser;

  private constructor(browser: Browser) {
    this.#browser = browser;
  }

  static async start(): Promise<TestBrowser> {
    const { path } = await ensureChromium();
    const args = [`--host-resolver-rules=MAP ${REBOUND} 127.0.0.1`];
    return new TestBrowser(await chromium.launch({ executablePath: path, args }));
  }

  /** Motion is off by default, since drawing every frame without a GPU keeps a processor busy. */
  async visit(url: string, options: BrowserContextOptions = {}): Promise<Visit> {
    const context = await this.#browser.newContext({
      viewport: { width: 1_280, height: 900 },
      reducedMotion: 'reduce',
      ...options,
    });
    const visit = new Visit(await context.newPage(), new URL(url).origin);
    await visit.page.goto(url);
    return visit;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
  }
}
