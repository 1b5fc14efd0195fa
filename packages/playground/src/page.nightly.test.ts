import { after, test } from 'node:test';
import { assertContrast, assertCoversNothing, assertFits } from '@quorate/dashboard/testing';
import { skipWithout } from '@quorate/harness';
import type { Page } from 'playwright-core';
import { press, type ServedPlayground, servePlayground, windows } from './testing/served-playground.ts';

const served = await servePlayground();
const playground = served as ServedPlayground;
const options = { skip: served === undefined && skipWithout({ found: false, reason: 'no Chromium on PATH' }) };
after(() => served?.stop());

for (const [name, viewport] of Object.entries(windows)) {
  test(`the notice of a copied link covers nothing on a ${name}`, options, async () => {
    const use = async (page: Page) => {
      if (await page.getByRole('button', { name: 'Inspector' }).isVisible()) await press(page, 'Inspector');
      await press(page, 'Copy link');
      await page.getByText('The link is copied.').waitFor();
      await assertCoversNothing(page, '.status .message:not(.replaying)');
      await assertFits(page);
    };
    for (const hash of ['#lesson=put/2', '#free'])
      await playground.withPage(hash, use, { viewport, permissions: ['clipboard-read', 'clipboard-write'] });
  });
}

test('the controls, nodes and messages are readable in each state and theme', options, async () => {
  await playground.withPage('#lesson=put', async (page) => {
    await assertContrast(page);
    await press(page, 'Inspector');
    await press(page, /^n2 follower/);
    await press(page, 'Time out');
    while ((await page.locator('.flight.response').count()) === 0) {
      await assertContrast(page);
      await press(page, 'Step');
    }
    await press(page, 'Crash');
    await assertContrast(page);
  });
});
