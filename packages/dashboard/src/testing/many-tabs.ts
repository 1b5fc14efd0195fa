import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { BrowserContext, Page } from 'playwright-core';

const tabCount = 12;

/**
 * Opens Live, History and a key in twice as many tabs as a browser has HTTP/1 connections, and checks that each tab
 * shows a new value.
 * @param url the address of the page, without a fragment
 */
export async function assertManyTabsFollow(
  context: BrowserContext,
  url: string,
  put: (key: string, value: string) => Promise<unknown>,
): Promise<void> {
  const key = `/tabs/${randomUUID()}`;
  const views = [
    { path: 'live?prefix=/tabs/', before: /^Watching/, after: 'second value' },
    { path: `keys?key=${key}&show=history`, before: /^Created$/, after: /^Changed$/ },
    { path: `keys?key=${key}`, before: 'first value', after: 'second value' },
  ] as const;
  await put(key, 'first value');
  const tabs: { readonly page: Page; readonly after: string | RegExp }[] = [];
  const socketUrls: string[] = [];
  for (let i = 0; i < tabCount; i++) {
    const { path, before, after } = views[i % views.length] ?? views[0];
    const page = await context.newPage();
    page.on('websocket', (socket) => socketUrls.push(socket.url()));
    await page.goto(`${url}#/${path}`);
    await page.getByText(before).first().waitFor();
    tabs.push({ page, after });
  }
  await put(key, 'second value');
  for (const { page, after } of tabs) {
    assert.equal(await page.evaluate('document.visibilityState'), 'visible');
    await page.getByText(after).first().waitFor();
  }
  for (const socketUrl of socketUrls) assert.match(socketUrl, /\/v3\/watch(?:\?endpoint=\d+)?$/);
}
