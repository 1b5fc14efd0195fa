import type { Page } from 'playwright-core';
import { startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { post, put } from '../../testing/sample-content.ts';

const changes = (page: Page) => page.getByRole('list', { name: 'Changes' }).getByRole('listitem');

dashboardSuite('history and live changes', {
  start: () => startCluster(),
  define(testPage) {
    testPage('the history of a key has each change with its difference', async ({ page, open, endpoint }) => {
      for (const value of ['{"a":1}', '{"a":2}']) await put(endpoint, '/history/1', value);
      await post(endpoint, 'kv/deleterange', { key: btoa('/history/1') });
      await put(endpoint, '/history/1', 'again');
      await open('keys?key=/history/1&show=history');
      const versions = page.getByRole('list', { name: 'Versions' });
      await versions.getByRole('button', { name: /^Deleted/ }).waitFor();
      await versions.getByRole('button', { name: /^Changed/ }).click();
      await page.getByText('removed: "a": 1').waitFor();
      await page.getByText('added: "a": 2').waitFor();
      await assertAccessible(page);
      // Later changes appear on their own.
      await put(endpoint, '/history/1', 'newest');
      const changed = versions.getByRole('button', { name: /^Changed/ });
      await changed.nth(1).waitFor();
      await changed.first().click();
      await page.getByText('added: newest').waitFor();
    });

    testPage('all keys are shown as they were at a revision', async ({ page, open, endpoint }) => {
      await put(endpoint, '/past/removed', 'old value');
      await put(endpoint, '/past/kept', '1');
      await post(endpoint, 'kv/deleterange', { key: btoa('/past/removed') });
      await open('keys?prefix=/past/&key=/past/removed&show=history');
      await page.getByRole('button', { name: /^Created/ }).click();
      await page.getByRole('button', { name: 'Show all keys as of this revision' }).click();
      await page.getByText(/These are the keys as of revision/).waitFor();
      await page.getByRole('treeitem', { name: 'removed' }).waitFor();
      await page.getByText('old value').waitFor();
      await page.getByRole('treeitem', { name: 'kept' }).waitFor({ state: 'detached' });
      await page.getByRole('button', { name: 'Back to now' }).click();
      await page.getByText('This key does not exist.').waitFor();
      await page.getByRole('treeitem', { name: 'kept' }).waitFor();
    });

    testPage('the history begins at the last compaction', async ({ page, open, endpoint }) => {
      for (const value of ['first', 'second']) await put(endpoint, '/compacted/1', value);
      const { header } = await post<{ header: { revision: string } }>(endpoint, 'kv/range', { key: btoa('a') });
      await post(endpoint, 'kv/compaction', { revision: header.revision, physical: true });
      await put(endpoint, '/compacted/1', 'third');
      await open('keys?key=/compacted/1&show=history');
      await page.getByText('The cluster has compacted the history before revision').waitFor();
      await page.getByRole('button', { name: /^Oldest version/ }).waitFor();
      await page.getByText('removed: second').waitFor();
      await page.getByText('added: third').waitFor();
    });

    testPage('both lists tell that older changes are dropped', async ({ page, open, endpoint }) => {
      await open('live?prefix=/busy');
      await page.getByText('Watching').waitFor();
      for (let round = 0; round < 21; round++)
        await Promise.all(Array.from({ length: 50 }, () => put(endpoint, '/busy', 'v')));
      await page.getByText('These are the last 1,000 changes.').waitFor();
      await open('keys?key=/busy&show=history');
      await page.locator('.history').getByText('These are the last 1,000 changes.').waitFor();
    });

    testPage('changes under a prefix appear as they happen', async ({ page, open, endpoint, front }) => {
      await open('live?prefix=/live/');
      await page.getByText('Watching').waitFor();
      await put(endpoint, '/live/1', 'one');
      await put(endpoint, '/other', 'not shown');
      await changes(page).filter({ hasText: '/live/1' }).waitFor();
      await page.getByRole('button', { name: 'Pause' }).click();
      await post(endpoint, 'kv/deleterange', { key: btoa('/live/1') });
      await page.getByText('paused with 1 new change').waitFor();
      await page.getByRole('button', { name: 'Continue' }).click();
      await changes(page).filter({ hasText: 'Deleted' }).waitFor();
      await page.getByRole('combobox', { name: 'Changes' }).selectOption('Written');
      await changes(page).filter({ hasText: 'Deleted' }).waitFor({ state: 'detached' });
      await changes(page).getByRole('button').click();
      await page.getByText('added: one').waitFor();
      await assertAccessible(page);
      // The page misses no change while it has no connection.
      front.disconnect();
      await put(endpoint, '/live/2', 'two');
      await changes(page).filter({ hasText: '/live/2' }).waitFor();
    });
  },
});
