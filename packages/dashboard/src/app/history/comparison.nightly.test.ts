import assert from 'node:assert/strict';
import { startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { put } from '../../testing/sample-content.ts';

dashboardSuite('comparisons in the history', {
  start: () => startCluster(),
  define(testPage) {
    for (const colorScheme of ['light', 'dark'] as const)
      testPage(
        `any two versions are compared, with marks within the line, when ${colorScheme}`,
        async ({ page, open, endpoint }) => {
          for (const size of ['small', 'medium', 'large'])
            await put(endpoint, colorScheme, `the size is ${size} today`);
          await open(`keys?key=${colorScheme}&show=history`);
          await page.getByText('removed: the size is medium today').waitFor();
          const other = page.getByRole('combobox', { name: 'Compare with' });
          await other.selectOption({ index: 2 });
          await page.getByText('removed: the size is small today').waitFor();
          assert.deepEqual(await page.locator('mark').allTextContents(), ['small', 'large']);
          await assertAccessible(page);
          // The older version is always the removed one.
          await page.getByRole('button', { name: /^Created/ }).click();
          await other.selectOption({ index: 2 });
          await page.getByText('added: the size is medium today').waitFor();
          assert.deepEqual(await page.locator('mark').allTextContents(), ['small', 'medium']);
        },
        { colorScheme },
      );

    testPage('a huge line is shortened around its change', async ({ page, open, endpoint }) => {
      const half = 'word '.repeat(100_000);
      for (const middle of ['old', 'new']) await put(endpoint, '/huge', `${half}${middle} ${half}`);
      await open('keys?key=/huge&show=history');
      await page.getByText('499,600 equal characters').first().waitFor();
      assert.deepEqual(await page.locator('mark').allTextContents(), ['old', 'new']);
    });

    testPage('the history recovers when the server is back', async ({ page, open, endpoint, front }) => {
      await put(endpoint, '/recovers', 'first');
      await open('keys?key=/recovers');
      await page.getByText('first', { exact: true }).waitFor();
      front.setReachable(false);
      await page.getByRole('button', { name: 'History' }).click();
      const pane = page.getByRole('region', { name: 'Selected key' });
      await pane.getByRole('alert').waitFor();
      front.setReachable(true);
      await page.getByRole('button', { name: /^Created/ }).waitFor();
      assert.equal(await pane.getByRole('alert').count(), 0);

      front.setReachable(false);
      front.disconnect();
      await pane.getByText('versions may be missing').waitFor();
      await put(endpoint, '/recovers', 'second');
      front.setReachable(true);
      await page.getByText('added: second').waitFor();
      await pane.getByText('versions may be missing').waitFor({ state: 'detached' });
    });
  },
});
