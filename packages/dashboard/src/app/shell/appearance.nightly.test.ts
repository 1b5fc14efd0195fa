import assert from 'node:assert/strict';
import type { Locator, Page } from 'playwright-core';
import { fromEditedName, fromText, toEditedName } from '../../gateway/bytes.ts';
import { startCluster } from '../../testing/cluster.ts';
import { assertContrast } from '../../testing/contrast.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertCoversNothing } from '../../testing/page-checks.ts';
import { put, writeSampleLeases, writeSampleUsers } from '../../testing/sample-content.ts';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

/** Returns the meanings of the marks of spaces that the user sees. */
function marksIn(locator: Locator): Promise<string[]> {
  return locator
    .locator('.spaces')
    .evaluateAll((marks) =>
      marks
        .filter(
          (mark) =>
            getComputedStyle(mark).backgroundColor !== 'rgba(0, 0, 0, 0)' && mark.getBoundingClientRect().width > 4,
        )
        .map((mark) => mark.getAttribute('title') ?? ''),
    );
}

dashboardSuite('appearance', {
  start: () => startCluster(),
  define(testPage) {
    testPage('the controls of all views are readable in each state and theme', async ({ page, open, endpoint }) => {
      for (const value of ['{"a":[1]}', '{"a":[2]}']) await put(endpoint, '/json', value);
      await writeSampleLeases(endpoint);
      await writeSampleUsers(endpoint);
      const views = {
        'keys?key=/json&show=history': 'Created',
        'live?prefix=/': 'Watching',
        cluster: 'Findings of the doctor',
        load: 'Requests',
        leases: '/locks/backup',
        access: 'config-editor',
        'keys?key=/json': 'Edit',
      };
      for (const [path, text] of Object.entries(views)) {
        await open(path);
        await page.locator('main').getByText(text).first().waitFor();
        await assertContrast(page);
      }
      await button(page, 'Edit').click();
      await page.getByRole('textbox', { name: 'Value' }).fill('changed');
      await page.locator('button.primary:enabled').first().waitFor();
      await assertContrast(page);
      await button(page, 'Discard').click();
      await page
        .getByRole('region', { name: 'Selected key' })
        .getByRole('button', { name: /^Delete/ })
        .click();
      await page.locator('dialog button.danger:enabled').waitFor();
      await assertContrast(page);
    });

    testPage('the check of contrast finds a fault that only one state and theme have', async ({ page, open }) => {
      await open('keys');
      await page.getByRole('button', { name: 'Create…' }).waitFor();
      const faults = {
        'dark, hover':
          'button:hover { background: light-dark(white, var(--text)) !important; color: var(--text) !important }',
        'light, focus': 'a:focus-visible { outline-color: light-dark(white, var(--accent)) }',
        'light, disabled': 'select:disabled { color: light-dark(silver, white) }',
      };
      for (const [where, rule] of Object.entries(faults)) {
        await page.evaluate((text) => document.styleSheets[0]?.insertRule(text), rule);
        await assert.rejects(assertContrast(page), new RegExp(`${where}: `));
        await page.evaluate(() => document.styleSheets[0]?.deleteRule(0));
      }
      await assertContrast(page);
    });

    testPage(
      'keys that differ in spaces look different, and values have no marks',
      async ({ page, open, endpoint }) => {
        const names = [' a b', 'a  b', 'a b', 'a b ', 'a\u00a0b'];
        for (const name of names) await put(endpoint, `/spaces/${name}`, '{"text":" a  b\u00a0"}');
        await open(`keys?prefix=/spaces/&key=${encodeURIComponent('/spaces/a b ')}`);
        const rows = page.getByRole('treeitem');
        await rows.nth(names.length - 1).waitFor();
        const marks = await Promise.all((await rows.all()).map(marksIn));
        assert.deepEqual(marks, [['1 space'], ['2 spaces'], [], ['1 space'], ['U+00A0 no-break space']]);
        await page.locator('.json-string').waitFor();
        assert.deepEqual(await marksIn(page.getByRole('region', { name: 'Selected key' })), ['1 space']);
        assert.equal(await page.locator('.key-title').textContent(), '/spaces/a b ', 'a copy has the real spaces');
        await put(endpoint, '/folder  /key', '');
        await open(`keys?prefix=${encodeURIComponent('/folder  /')}`);
        await page.getByRole('treeitem', { name: 'key' }).waitFor();
        await page.getByRole('button', { name: /^Delete all/ }).click();
        await page.locator('dialog .key-name').first().waitFor();
        assert.deepEqual(await marksIn(page.locator('dialog .key-name').first()), ['2 spaces']);
      },
    );

    testPage('a real input keeps the edited name of a key', async ({ page, open }) => {
      await open('keys');
      const keys = [...['a\r\n', '\t\0\\x41', ' \u2028\u0085 ', '\ufeff\u2029'].map(fromText), '\xff\n\\xff'];
      const throughInput = (value: string) => Object.assign(document.createElement('input'), { value }).value;
      for (const key of keys)
        assert.equal(fromEditedName(await page.evaluate(throughInput, toEditedName(key)), key), key);
    });

    testPage(
      'a notice covers nothing on a phone',
      async ({ page, open, endpoint }) => {
        await put(endpoint, '/notice', 'old');
        await open('keys?key=/notice');
        await button(page, 'Edit').click();
        await page.getByRole('textbox', { name: 'Value' }).fill('new');
        await button(page, 'Review the change').click();
        await button(page, 'Save').click();
        await page.getByRole('dialog').waitFor({ state: 'detached' });
        await assertCoversNothing(page, '.notice');
      },
      { viewport: { width: 390, height: 664 } },
    );
  },
});
