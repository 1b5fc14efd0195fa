import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { startCluster } from '../../testing/cluster.ts';
import type { Cluster } from '../../testing/cluster-types.ts';
import { dashboardSuite, type TestPage } from '../../testing/dashboard-suite.ts';
import { put } from '../../testing/sample-content.ts';

const field = (page: Page) => page.getByRole('textbox', { name: 'Value' });
const lines = (count: number) => Array.from({ length: count }, (_, index) => `line ${index}`).join('\n');

/** Opens the editor with highlighting, and puts the caret at the end. */
async function edit({ page, open, endpoint }: TestPage<Cluster>, text: string): Promise<void> {
  await put(endpoint, '/text', text);
  await open('keys?key=/text');
  await page.getByRole('button', { name: 'Edit', exact: true }).click();
  await page.locator('.prism-code-editor').waitFor();
  await field(page).press('Control+End');
}

/** A failure shows only the ends of the long texts. */
async function assertText(page: Page, expected: string): Promise<void> {
  const actual = await field(page).inputValue();
  const ends = (text: string) => [text.length, text.slice(0, 30), text.slice(-30)];
  assert.deepEqual(ends(actual), ends(expected));
  assert.ok(actual === expected);
}

async function copy(page: Page, text: string): Promise<void> {
  const source = await page.evaluateHandle((value) => {
    const area = Object.assign(document.createElement('textarea'), { value });
    document.body.append(area);
    area.focus();
    area.select();
    return area;
  }, text);
  await page.keyboard.press('Control+c');
  await source.evaluate((area) => area.remove());
}

dashboardSuite('the limits of the highlighting', {
  start: () => startCluster(),
  define(testPage) {
    testPage('typing goes on after Enter at the end of 3,000 lines, and after the way back', async (context) => {
      const { page } = context;
      await edit(context, lines(3_000));
      await page.keyboard.press('Enter');
      await page.keyboard.type('ab');
      await assertText(page, `${lines(3_000)}\nab`);
      await page.getByText('This text is too long for highlighting.').waitFor();
      const hiddenPixels = await field(page).evaluate((area) => area.scrollHeight - area.scrollTop - area.clientHeight);
      assert.ok(hiddenPixels < 40, `the caret is ${hiddenPixels} pixels below the visible lines`);
      for (let count = 0; count < 3; count++) await page.keyboard.press('Backspace');
      await page.keyboard.type('cd');
      await assertText(page, `${lines(3_000)}cd`);
    });

    testPage('the caret stays within a text that passes 100,000 characters', async (context) => {
      const { page } = context;
      const rest = `${'x'.repeat(99)}\n`.repeat(1_000).slice(2);
      await edit(context, `a${rest}`);
      await page.keyboard.press('Control+Home');
      await page.keyboard.press('ArrowRight');
      await page.keyboard.type('1234');
      await assertText(page, `a1234${rest}`);
    });

    testPage('typing goes on after a long pasted text', async (context) => {
      const { page } = context;
      await edit(context, 'start end');
      await copy(page, lines(4_000));
      await field(page).press('Control+End');
      for (let count = 0; count < 3; count++) await page.keyboard.press('ArrowLeft');
      await page.keyboard.press('Control+v');
      await page.keyboard.type('!?');
      await assertText(page, `start ${lines(4_000)}!?end`);
    });

    testPage('the user can undo a long paste that has replaced the whole text', async (context) => {
      const { page } = context;
      await edit(context, 'old');
      await page.keyboard.type(' draft');
      await copy(page, lines(4_000));
      await field(page).press('Control+a');
      await page.keyboard.press('Control+v');
      await assertText(page, lines(4_000));
      await page.keyboard.press('Control+z');
      await assertText(page, 'old draft');
    });

    testPage('the editor stays until an input method has composed its text', async (context) => {
      const { page } = context;
      const full = `${'x'.repeat(99)}\n`.repeat(1_000);
      await edit(context, full);
      await field(page).dispatchEvent('compositionstart');
      await page.keyboard.type('ni');
      assert.equal(await page.locator('.prism-code-editor').count(), 1);
      await field(page).dispatchEvent('compositionend');
      await page.getByText('This text is too long for highlighting.').waitFor();
      await page.keyboard.type('!');
      await assertText(page, `${full}ni!`);
    });
  },
});
