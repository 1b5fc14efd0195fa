import assert from 'node:assert/strict';
import { waitUntil } from '@quorate/testing/network';
import type { Page } from 'playwright-core';
import { prefixRange } from '../../gateway/bytes.ts';
import { etcd, startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import type { Front } from '../../testing/front.ts';
import { post, put } from '../../testing/sample-content.ts';
import { burstMs, requestsPerSecondMax } from './request-budget.ts';

const item = (page: Page, name: string | RegExp) => page.getByRole('treeitem', { name });
const remove = (endpoint: string, prefix: string) => post(endpoint, 'kv/deleterange', prefixRange(prefix));
const revisionOf = async (endpoint: string) =>
  (await post<{ header: { revision: string } }>(endpoint, 'maintenance/status', {})).header.revision;

async function putMany(endpoint: string, prefix: string, count: number): Promise<void> {
  const success = Array.from({ length: count }, (_, i) => ({ request_put: { key: btoa(`${prefix}${100 + i}`) } }));
  await post(endpoint, 'kv/txn', { success });
}

/** Records the requests of the page from now on. The monitor reads the metrics once in each of its rounds. */
function record(front: Front) {
  const requests: string[] = [];
  front.hold((path, body) => {
    requests.push(`${path} ${body}`);
    return false;
  });
  const count = (pattern: RegExp) => requests.filter((request) => pattern.test(request)).length;
  const rounds = (wanted: number) => {
    const total = count(/^\/metrics/) + wanted;
    return waitUntil(`${wanted} rounds of the monitor`, 60_000, () => count(/^\/metrics/) >= total);
  };
  return { count, rounds };
}

dashboardSuite('the tree follows the cluster', {
  start: () => startCluster(),
  define(testPage) {
    testPage('the first key appears, and the last key disappears', async ({ page, open, endpoint }) => {
      await open('keys');
      await page.getByText('The cluster has no keys yet.').waitFor();
      await put(endpoint, 'greeting', 'hello');
      await item(page, 'greeting').waitFor();
      await put(endpoint, '/config/second', 'hello');
      await item(page, '/config/ 1').waitFor();
      if (etcd === undefined) await page.getByText(/^Whole tree: \d+ B in 2 keys/).waitFor();
      await remove(endpoint, '');
      await page.getByText('The cluster has no keys yet.').waitFor();
    });

    testPage('nested folders and their counts change while the user edits', async ({ page, open, endpoint }) => {
      for (const key of ['a/b/edited', 'a/b/old', 'a/gone/1', 'closed/1']) await put(endpoint, `/nested/${key}`, '');
      await open('keys?prefix=/nested/&key=/nested/a/b/edited');
      await item(page, 'old').waitFor();
      await page.getByRole('button', { name: 'Edit' }).click();
      const editor = page.getByRole('textbox', { name: 'Value' });
      await editor.fill('unsaved');
      for (const key of ['a/b/c/1', 'a/b/new', 'closed/2']) await put(endpoint, `/nested/${key}`, '');
      for (const prefix of ['a/b/old', 'a/gone/']) await remove(endpoint, `/nested/${prefix}`);
      await post(endpoint, 'kv/compaction', { revision: await revisionOf(endpoint) });
      await waitUntil('the new rows', 20_000, async () => {
        const texts = await page.getByRole('treeitem').locator('.line, .count').allTextContents();
        return texts.join(' ') === 'a/ 3 b/ 3 c/ 1 edited new closed/ 2';
      });
      assert.equal(await item(page, 'edited').getAttribute('aria-selected'), 'true');
      await page.keyboard.type('!');
      assert.equal(await editor.inputValue(), 'unsaved!');
    });

    testPage('the focused row stays in its place, and passes the focus on', async ({ page, open, endpoint }) => {
      await putMany(endpoint, '/scroll/m', 100);
      await open('keys?prefix=/scroll/');
      await item(page, 'm180').focus();
      const offset = async () =>
        ((await item(page, 'm180').boundingBox())?.y ?? 0) - ((await page.getByRole('tree').boundingBox())?.y ?? 0);
      const before = await offset();
      await putMany(endpoint, '/scroll/a', 30);
      await item(page, 'a129').waitFor();
      assert.equal(await page.locator(':focus .line').textContent(), 'm180');
      assert.equal(await offset(), before);
      await remove(endpoint, '/scroll/m180');
      await item(page, 'm180').waitFor({ state: 'detached' });
      assert.equal(await page.locator(':focus .line').textContent(), 'm181');
    });

    testPage('an idle cluster and a past revision cause no read', async ({ page, open, front, endpoint }) => {
      await put(endpoint, '/idle/first', '');
      await open('keys?prefix=/idle/');
      await item(page, 'first').waitFor();
      const { count, rounds } = record(front);
      await rounds(3);
      assert.equal(count(/keys_only/), 0);
      await open(`keys?prefix=/idle/&at=${await revisionOf(endpoint)}`);
      await waitUntil('the read of the past', 20_000, () => count(/keys_only/) === 1);
      await put(endpoint, '/idle/second', '');
      await rounds(3);
      assert.equal(count(/keys_only/), 1);
    });

    testPage('a busy writer causes few requests, and none for values', async ({ page, open, front, endpoint }) => {
      for (const folder of 'abc') await putMany(endpoint, `/busy/${folder}/`, 100);
      await open('keys?prefix=/busy/');
      await item(page, 'a/ 100').click();
      await item(page, '199').waitFor();
      const startMs = performance.now();
      const { count, rounds } = record(front);
      let isWriting = true;
      let writes = 0;
      const writers = [...'abcabc'].map(async (folder) => {
        while (isWriting) await put(endpoint, `/busy/${folder}/new-${writes++}`, 'x'.repeat(1_000));
      });
      await rounds(4).finally(() => {
        isWriting = false;
      });
      await Promise.all(writers);
      const ranges = count(/keys_only/);
      const elapsedMs = performance.now() - startMs;
      const figures = `${ranges} ranges for ${writes} writes in ${Math.round(elapsedMs)} ms`;
      console.log(figures);
      assert.ok(ranges > 0 && ranges <= ((elapsedMs + burstMs) / 1_000) * requestsPerSecondMax, figures);
      // A round reads the root with at most four ranges, and the open folder with two.
      assert.ok(ranges <= 6 * (count(/^\/metrics/) + 1), figures);
      assert.equal(count(/^\/v3\/watch|^\/v3\/kv\/range(?!.*(keys|count)_only)/), 0);
    });
  },
});
