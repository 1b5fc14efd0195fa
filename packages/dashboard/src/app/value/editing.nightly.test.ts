import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { keyValueOf } from '../../gateway/keys.ts';
import type { RangeResponse } from '../../gateway/messages.ts';
import { startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { grantLease, post, put } from '../../testing/sample-content.ts';

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const field = (page: Page) => page.getByRole('textbox', { name: 'Value' });
const remove = (endpoint: string, key: string) => post(endpoint, 'kv/deleterange', { key: btoa(key) });

async function stored(endpoint: string, key: string): Promise<readonly string[]> {
  const { kvs = [] } = await post<RangeResponse>(endpoint, 'kv/range', { key: btoa(key) });
  return kvs.map(keyValueOf).flatMap(({ value, lease }) => [value, lease]);
}

dashboardSuite('editing', {
  start: () => startCluster(),
  define(testPage) {
    testPage(
      'a difference shows late changes and counts those that it leaves out',
      async ({ page, open, endpoint }) => {
        await put(endpoint, '/long', `${'line\n'.repeat(6_000)}old`);
        await open('keys?key=/long');
        await click(page, 'Edit');
        await field(page).press('Control+End');
        await page.keyboard.type('er');
        await click(page, 'Review the change');
        await page.getByText('added: older').waitFor();
        await click(page, 'Save');
        await click(page, 'History');
        await page.getByText('added: older').waitFor();
        await put(endpoint, '/long', `${'line\n'.repeat(3_900)}last`);
        await page.getByText('Not shown yet: 106 of 2,102 changed lines.').waitFor();
        await page.getByText('Show more changes').click();
        await page.getByText('added: last').waitFor();
        for (const value of ['["a"]', '["\\u0061"]']) await put(endpoint, '/long', value);
        await page.getByText('added: ["\\u0061"]').waitFor();
      },
    );

    testPage('the editor loads on demand, highlights, warns and keeps the bytes', async ({ page, open, endpoint }) => {
      const requests: string[] = [];
      page.on('request', (request) => requests.push(request.url()));
      await put(endpoint, '/settings', '\ufeff{\r\n  "a": "\u00a0<img src=x>"\r\n}');
      await open('keys?key=/settings');
      await page.getByRole('button', { name: 'Edit' }).waitFor();
      assert.doesNotMatch(requests.join(), /code-editor|yaml/);
      await click(page, 'Edit');
      await page.locator('.token.property').waitFor();
      assert.equal(await page.locator('main img').count(), 0);
      for (const key of ['Control+End', 'Enter', '{', 'Tab']) await field(page).press(key);
      assert.equal(await page.locator(':focus').textContent(), 'Discard');
      await page.getByText('This is not valid JSON').waitFor();
      await assertAccessible(page);
      await click(page, 'Review the change');
      await page.getByRole('dialog').getByText('This is not valid JSON').waitFor();
      await click(page, 'Save');
      await page.getByText(/^Saved in revision/).waitFor();
      assert.deepEqual(await stored(endpoint, '/settings'), [
        '\xef\xbb\xbf{\r\n  "a": "\xc2\xa0<img src=x>"\r\n}\r\n{',
        '0',
      ]);
      await click(page, 'Create…');
      await field(page).fill('a: 1\na: 2\n');
      await page.getByText(/This is not valid YAML: .* at line 2/).waitFor();
      await field(page).fill('a: 1\nb: *c\n');
      await page.getByText('The alias *c has no anchor').waitFor();
      await field(page).fill('a: &c 1\nb: *c\n---\nd: 2');
      await page.getByText('This is not valid YAML').waitFor({ state: 'detached' });
    });

    testPage('an open value follows changes, and a draft survives them', async ({ page, open, endpoint }) => {
      await open('keys?key=/followed');
      await page.getByText('This key does not exist.').waitFor();
      await put(endpoint, '/followed', 'first');
      await click(page, 'Delete…');
      await page.getByRole('button', { name: 'Delete', exact: true }).waitFor();
      await put(endpoint, '/followed', 'second');
      await page.getByText('second').waitFor();
      await click(page, 'Delete');
      await page.getByText('This key has changed meanwhile.').waitFor();
      await click(page, 'Cancel');
      await click(page, 'Edit');
      await field(page).fill('mine');
      await put(endpoint, '/followed', Uint8Array.of(0, 255));
      await page.getByText('The key has changed since you began').waitFor();
      await remove(endpoint, '/followed');
      await page.getByText('The key was deleted since you began').waitFor();
      for (const name of ['Review the change', 'Create again']) await click(page, name);
      await page.getByText(/^Saved in revision/).waitFor();
      assert.deepEqual(await stored(endpoint, '/followed'), ['mine', '0']);
    });

    testPage('Refresh and Edit work if the watch and the editor fail', async ({ page, open, endpoint }) => {
      await page.routeWebSocket(/watch$/, (socket) => socket.close());
      await page.route(/watch$|code-editor/, (route) => route.abort());
      await open('keys?key=/refreshed');
      await page.getByText('this value may be out of date').waitFor();
      await put(endpoint, '/refreshed', Uint8Array.of(0, 255));
      await click(page, 'Refresh');
      await click(page, 'Edit');
      assert.equal(await field(page).inputValue(), 'AP8=');
    });

    testPage('copy and rename keep bytes and lease, and overwrite nothing', async ({ page, open, endpoint }) => {
      const lease = await grantLease(endpoint, 600);
      await put(endpoint, '/source', Uint8Array.of(0, 255), lease);
      await put(endpoint, '/taken', 'theirs');
      await open('keys?key=/source');
      for (const action of ['Copy', 'Rename']) {
        await click(page, `${action}…`);
        await page.getByLabel('New key').fill('/taken');
        await click(page, action);
        await page.getByText('A key with this name exists already.').waitFor();
        if (action === 'Rename') await assertAccessible(page);
        await page.getByLabel('New key').fill(`/${action}`);
        await click(page, action);
        await page.getByRole('heading', { name: `/${action}` }).waitFor();
      }
      const all = await Promise.all(['/source', '/taken', '/Copy', '/Rename'].map((key) => stored(endpoint, key)));
      assert.deepEqual(all, [['\0\xff', lease], ['theirs', '0'], [], ['\0\xff', lease]]);
      await click(page, 'Rename…');
      await page.getByText('The new key gets the same lease').waitFor();
      await put(endpoint, '/Rename', 'newer');
      await page.getByLabel('New key').fill('/late');
      await click(page, 'Rename');
      await page.getByText('This key has changed meanwhile.').waitFor();
    });

    testPage(
      'a restored version keeps the lease of the key, or says that it has none',
      async ({ page, open, endpoint }) => {
        const lease = await grantLease(endpoint, 600);
        for (const value of ['good', 'bad']) await put(endpoint, '/restored', value, lease);
        await open('keys?key=/restored&show=history');
        await page.getByRole('button', { name: /^Created/ }).click();
        await click(page, 'Restore this version…');
        await page.getByText('The key keeps its lease').waitFor();
        await put(endpoint, '/restored', 'theirs', lease);
        for (const name of ['Restore', 'Save over it']) await click(page, name);
        await page.getByText(/^Saved in revision/).waitFor();
        assert.deepEqual(await stored(endpoint, '/restored'), ['good', lease]);
        await remove(endpoint, '/restored');
        await page.getByRole('button', { name: /^Created/ }).click();
        await click(page, 'Restore this version…');
        await page.getByText('The saved key will not expire.').waitFor();
        await assertAccessible(page);
      },
    );

    testPage('"Delete all" deletes the chosen folder only', async ({ page, open, endpoint }) => {
      for (const key of ['/old/a', '/old/b', '/older']) await put(endpoint, key, 'v');
      await open('keys');
      await page.getByRole('treeitem', { name: '/old/' }).click();
      await click(page, 'Delete all…');
      await page.getByLabel('Type /old/ to confirm').fill('/old/');
      await click(page, 'Delete 2 keys');
      await page.getByText('2 keys deleted').waitFor();
      assert.deepEqual(await stored(endpoint, '/older'), ['v', '0']);
    });
  },
});
