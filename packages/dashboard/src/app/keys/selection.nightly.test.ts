import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import type { Page } from 'playwright-core';
import { startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { put, writeSampleKeys } from '../../testing/sample-content.ts';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const prefixField = (page: Page) => page.getByRole('searchbox', { name: 'Prefix' });

/** Waits until the row with this name lies in the visible part of the tree. */
async function waitInView(page: Page, name: string): Promise<void> {
  await page.waitForFunction((text) => {
    const row = [...document.querySelectorAll('.row.key')].find(
      (one) => one.querySelector('.line')?.textContent === text,
    );
    const [inner, outer] = [row?.getBoundingClientRect(), row?.parentElement?.getBoundingClientRect()];
    return inner && outer && inner.height > 0 && inner.top >= outer.top && inner.bottom <= outer.bottom;
  }, name);
}

async function expectDeletion(page: Page, prefix: string): Promise<void> {
  await button(page, 'Delete all…').click();
  await page.getByLabel(`Type ${prefix} to confirm`).waitFor();
  await button(page, 'Cancel').click();
}

dashboardSuite('the selection in the tree', {
  async start() {
    const cluster = await startCluster();
    await writeSampleKeys(cluster.endpoints[0] ?? '');
    return cluster;
  },
  define(testPage) {
    testPage('a link reveals its key, also behind "Show more"', async ({ page, open, endpoint }) => {
      await open('keys?key=/sessions/1ce121');
      await waitInView(page, '1ce121');
      await open('keys?key=/config/shop/banner');
      await waitInView(page, 'banner');
      await put(endpoint, '/sessions/zone/deep/new', '');
      await open('keys?key=/sessions/zone/deep/new');
      await waitInView(page, 'new');
    });

    testPage('a created, copied or renamed key is revealed, also outside the prefix', async ({ page, open }) => {
      await open('keys?prefix=/config/');
      await button(page, 'Create…').click();
      await page.getByRole('dialog').getByLabel('Key', { exact: true }).fill('/config/new/created');
      await button(page, 'Create').click();
      await waitInView(page, 'created');
      for (const [action, key, name] of [
        ['Copy', '/sessions/z-copied', 'z-copied'],
        ['Rename', '/services/mail/renamed', 'renamed'],
      ] as const) {
        await button(page, `${action}…`).click();
        await page.getByLabel('New key').fill(key);
        await button(page, action).click();
        await waitInView(page, name);
      }
      assert.equal(await prefixField(page).inputValue(), '/');
      await page.getByRole('treeitem', { name: 'z-copied' }).waitFor({ state: 'detached' });
    });

    testPage(
      'a phone shows the key in the tree after the way back',
      async ({ page, open }) => {
        await open('keys?key=/sessions/1ce121');
        await button(page, '← All keys').click();
        await waitInView(page, '1ce121');
      },
      { viewport: { width: 360, height: 740 } },
    );

    testPage('"Delete all" and "Export" act on a prefix that is only typed', async ({ page, open }) => {
      await open('keys');
      await prefixField(page).fill('/files/');
      await expectDeletion(page, '/files/');
      await page.getByRole('treeitem', { name: 'logo.bin' }).waitFor();
      await prefixField(page).fill('/services/billing/');
      await button(page, 'Export…').click();
      const download = page.waitForEvent('download');
      await page
        .getByRole('dialog')
        .getByRole('button', { name: /^Export/ })
        .click();
      const text = await readFile(await (await download).path(), 'utf8');
      assert.match(text, /billing/);
      assert.doesNotMatch(text, /logo|sessions/);
    });

    testPage('the later of a typed prefix and a selected folder counts', async ({ page, open }) => {
      await open('keys?key=/services/billing/10.0.1.7');
      await waitInView(page, '10.0.1.7');
      await expectDeletion(page, '/services/billing/');
      await prefixField(page).fill('/services/');
      await expectDeletion(page, '/services/');
      await page.getByRole('treeitem', { name: /^\/config\// }).waitFor({ state: 'detached' });
      await expectDeletion(page, '/services/');
      await prefixField(page).fill('/config/');
      await page.getByRole('treeitem', { name: /^web\// }).click();
      await expectDeletion(page, '/services/web/');
    });
  },
});
