/// <reference lib="dom" preserve="true" />
import assert from 'node:assert/strict';
import { errorsOf, findBrowser, quorate } from '@quorate/dashboard/testing';
import { Child } from '@quorate/harness';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';

/** The space that a page has in the browser of a small laptop, and of a phone. */
export const windows = { laptop: { width: 1366, height: 680 }, phone: { width: 390, height: 664 } } as const;

export interface ServedPlayground {
  readonly url: string;
  /** Runs `use` on a new page, and fails if the page logs an error or asks another server. */
  withPage(
    hash: string,
    use: (page: Page) => Promise<void>,
    options?: BrowserContextOptions,
    url?: string,
  ): Promise<void>;
  stop(): Promise<void>;
}

/**
 * Runs `quorate playground` and a browser. Returns undefined if there is no Chromium.
 * @param command the program and its first arguments; by default the command of the checkout
 */
export async function servePlayground([program = quorate, ...args]: readonly string[] = []): Promise<
  ServedPlayground | undefined
> {
  const launch = findBrowser();
  if (launch === undefined) return undefined;
  const child = new Child(program, [...args, 'playground', '--listen-addr=127.0.0.1:0']);
  const [, url = ''] = await child.waitForLog(/ready on (http:\S+\/)\./);
  const browsers = new Map<boolean, Browser>();
  return {
    url,
    async withPage(hash, use, options = {}, base = url) {
      const allowsMotion = options.reducedMotion === 'no-preference';
      const browser = browsers.get(allowsMotion) ?? (await launch({ allowsMotion }));
      browsers.set(allowsMotion, browser);
      const context = await browser.newContext({
        viewport: windows.laptop,
        reducedMotion: 'reduce',
        ...options,
      });
      context.setDefaultTimeout(20_000);
      const page = await context.newPage();
      const errors = errorsOf(page);
      const requests: string[] = [];
      page.on('request', (request) => requests.push(request.url()));
      await page.goto(`${base}${hash}`);
      await settled(page);
      await use(page);
      await context.close();
      assert.deepEqual(errors, []);
      assert.deepEqual(
        requests.filter((other) => !other.startsWith(new URL('.', base).href)),
        [],
      );
    },
    async stop() {
      for (const browser of browsers.values()) await browser.close();
      await child.stop();
    },
  };
}

/** Waits until the page has done what it was asked to. */
export async function settled(page: Page): Promise<void> {
  await page.evaluate(() => new Promise(requestAnimationFrame));
  await page.locator('main[aria-busy=false]').waitFor();
}

export async function press(page: Page, name: string | RegExp): Promise<void> {
  await page.getByRole('button', { name, exact: true }).click();
  await settled(page);
}

/** Returns the trace that the page saves. */
export async function traceOfPage(page: Page): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Save trace')]);
  return Buffer.concat(await (await download.createReadStream()).toArray()).toString();
}
