import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { waitUntil } from '@quorate/testing/network';
import type { Page } from 'playwright-core';
import { etcd, startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { post, put, writeSampleKeys } from '../../testing/sample-content.ts';

const item = (page: Page, name: string | RegExp) => page.getByRole('treeitem', { name });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

async function storedValue(endpoint: string, key: string): Promise<string | undefined> {
  const request = { key: Buffer.from(key).toString('base64') };
  const { kvs } = await post<{ kvs?: { value?: string }[] }>(endpoint, 'kv/range', request);
  return kvs && Buffer.from(kvs[0]?.value ?? '', 'base64').toString();
}

dashboardSuite('the keys', {
  async start() {
    const cluster = await startCluster();
    await writeSampleKeys(cluster.endpoints[0] ?? '');
    return cluster;
  },
  // A proxy often serves the page below a path of its own.
  prefix: '/clusters/a',
  define(testPage) {
    testPage('the tree loads a folder when it is opened, one page at a time', async ({ page, open }) => {
      await open('keys');
      await assertAccessible(page);
      await item(page, '/sessions/ 240').click();
      await item(page, 'Show more').click();
      await item(page, 'Show more').click();
      await item(page, '1ce121').waitFor();
      assert.equal(await item(page, /^[0-9a-f]{6}\b/).count(), 240);
    });

    testPage('the keyboard moves in the tree and opens a key', async ({ page, open }) => {
      await open('keys?prefix=/config/');
      // The only folder opens on its own.
      await item(page, 'banner').waitFor();
      await item(page, 'shop/ 3').focus();
      for (const key of ['ArrowLeft', 'ArrowRight', 'ArrowRight', 'End', 'ArrowUp', 'Enter'])
        await page.keyboard.press(key);
      await page.getByRole('heading', { name: '/config/shop/feature-flags' }).waitFor();
      await page.keyboard.press('Home');
      assert.equal(await page.locator(':focus .line').textContent(), 'shop/');
    });

    if (etcd === undefined)
      testPage('a large database is measured only on demand', async ({ page, open }) => {
        await page.route('**/maintenance/status', async (route) => {
          // Playwright does not get the body of a request from Firefox.
          const status = await (await route.fetch({ postData: {} })).json();
          await route.fulfill({ json: { ...status, dbSizeInUse: String(2 ** 26 + 1) } });
        });
        await open('keys?prefix=/config/');
        await button(page, 'Measure the sizes').click();
        await item(page, /^shop\/ 3 \d+ B$/).waitFor();
        await page.getByText(/^Whole tree: \d+ B in 3 keys, [1-9]\d+ B of history$/).waitFor();
        await page.unrouteAll({ behavior: 'wait' });
      });

    testPage('keys are found by prefix and by text', async ({ page, open }) => {
      await open('keys');
      await page.getByRole('searchbox', { name: 'Prefix' }).fill('/services/web/10.0.0.1');
      await page.keyboard.press('Enter');
      await item(page, '10.0.0.12').waitFor();
      assert.equal(await page.getByRole('treeitem').count(), 4);
      await page.getByRole('searchbox', { name: 'Find' }).fill('0.12');
      await item(page, '/services/web/10.0.0.12').click();
      await page.getByText('"eu-west"').waitFor();
    });

    testPage('a search finds names and values in folders that are not open', async ({ page, open, endpoint }) => {
      await put(endpoint, '/zoo/deep/Käfig', 'empty');
      await put(endpoint, '/zoo/other/1', 'im käfig');
      await open('keys');
      await page.getByRole('searchbox', { name: 'Find' }).fill('KÄFIG');
      await page.getByText(/^Found in 1 of \d{3} keys/).waitFor();
      await page.getByLabel('Search the values too').check();
      await page.getByText(/^Found in 2 of/).waitFor();
      assert.deepEqual(await page.getByRole('treeitem').locator('.line').allTextContents(), [
        '/zoo/deep/Käfig',
        '/zoo/other/1',
      ]);
      assert.ok(await button(page, 'Delete all…').isDisabled());
      await assertAccessible(page);
      await page.getByRole('searchbox', { name: 'Find' }).fill('sessions');
      await page.getByText('These are the first 200 matches.').waitFor();
    });

    testPage('a value is shown as what it is', async ({ page, open }) => {
      await open('keys?key=/config/shop/feature-flags');
      await page.getByText('9007199254740993').waitFor();
      await page.getByText('{ 2 fields }').last().click();
      await page.getByText('9007199254740993').waitFor({ state: 'hidden' });
      await open('keys?key=/registry/configmaps/default/app');
      await page.getByText('ConfigMap', { exact: true }).waitFor();
      await assertAccessible(page);
      await open('keys?key=/files/logo.bin');
      await page.getByText('00000010').waitFor();
      await open('keys?key=/config/shop/settings.yaml');
      await page.getByRole('region', { name: 'Value as YAML' }).waitFor();
      await assertAccessible(page);
    });

    testPage('a change is shown before it is saved', async ({ page, open, endpoint }) => {
      await put(endpoint, '/edit/1', 'one\ntwo\n');
      await open('keys?key=/edit/1');
      await button(page, 'Edit').click();
      await page.getByRole('textbox', { name: 'Value' }).fill('one\n2\n');
      await assertAccessible(page);
      await button(page, 'Review the change').click();
      await page.getByText('removed: two').waitFor();
      await page.getByText('added: 2').waitFor();
      await assertAccessible(page);
      await button(page, 'Save').click();
      await page.getByText(/^Saved in revision/).waitFor();
      assert.equal(await storedValue(endpoint, '/edit/1'), 'one\n2\n');
    });

    testPage('a change of somebody else is not lost', async ({ page, open, endpoint }) => {
      await put(endpoint, '/edit/2', 'old');
      await open('keys?key=/edit/2');
      await button(page, 'Edit').click();
      await page.getByRole('textbox', { name: 'Value' }).fill('mine');
      await put(endpoint, '/edit/2', 'theirs');
      await button(page, 'Review the change').click();
      await page.getByText('This key has changed meanwhile').waitFor();
      await page.getByText('removed: theirs').waitFor();
      assert.equal(await storedValue(endpoint, '/edit/2'), 'theirs');
      await button(page, 'Save over it').click();
      await page.getByText(/^Saved in revision/).waitFor();
      assert.equal(await storedValue(endpoint, '/edit/2'), 'mine');
    });

    testPage('what is typed stays while the user looks at another key', async ({ page, open, endpoint }) => {
      await put(endpoint, '/edit/3', 'old');
      await open('keys?prefix=/edit/&key=/edit/3');
      await button(page, 'Edit').click();
      await page.getByRole('textbox', { name: 'Value' }).fill('unsaved');
      await page.getByRole('link', { name: 'Cluster' }).click();
      await page.getByRole('heading', { name: 'Cluster' }).waitFor();
      await page.goBack();
      assert.equal(await page.getByRole('textbox', { name: 'Value' }).inputValue(), 'unsaved');
      await button(page, 'Discard').click();
      await page.getByText('old', { exact: true }).waitFor();
    });

    testPage('a new key can expire', async ({ page, open }) => {
      await open('keys');
      await button(page, 'Create…').click();
      await page.getByLabel('Key', { exact: true }).fill('/new/expiring');
      await page.getByRole('textbox', { name: 'Value' }).fill('short');
      await page.getByLabel('Expires after seconds').fill('500');
      await assertAccessible(page);
      await button(page, 'Create').click();
      await page.getByText(/expires in 8 min/).waitFor();
      await button(page, 'Create…').click();
      await page.getByLabel('Key', { exact: true }).fill('/new/expiring');
      await button(page, 'Create').click();
      await page.getByText('This key exists already').waitFor();
    });

    testPage('keys are deleted after they were counted', async ({ page, open, endpoint }) => {
      for (const name of ['a', 'b', 'c']) await put(endpoint, `/delete/${name}`, name);
      await open('keys?prefix=/delete/&key=/delete/a');
      await button(page, 'Delete…').click();
      await button(page, 'Delete').click();
      await page.getByText('This key does not exist.').waitFor();
      await button(page, 'Delete all…').click();
      const confirm = button(page, 'Delete 2 keys');
      await confirm.waitFor();
      assert.ok(await confirm.isDisabled());
      await page.getByLabel('Type /delete/ to confirm').fill('/delete/');
      await confirm.click();
      await page.getByText('No key has this prefix.').waitFor();
      assert.equal(await storedValue(endpoint, '/delete/b'), undefined);
    });

    testPage('exported keys can be imported', async ({ page, open, endpoint }) => {
      await open('keys?prefix=/config/');
      await button(page, 'Export…').click();
      const downloads = page.waitForEvent('download');
      await button(page, 'Export').click();
      const file = await readFile(await (await downloads).path(), 'utf8');
      assert.equal(file.trim().split('\n').length, 3);
      await button(page, 'Import…').click();
      const buffer = Buffer.from(file.replaceAll('/config/', '/imported/'));
      await page.getByLabel('File').setInputFiles({ name: 'keys.jsonl', mimeType: 'text/plain', buffer });
      await button(page, 'Import').click();
      await page.getByText('3 keys imported').waitFor();
      assert.equal(
        await storedValue(endpoint, '/imported/shop/banner'),
        await storedValue(endpoint, '/config/shop/banner'),
      );
    });

    testPage('an export has the keys of the marked folder', async ({ page, open }) => {
      await open('keys?prefix=/services/');
      await item(page, 'mail/').click();
      await button(page, 'Export…').click();
      const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Export').click()]);
      assert.equal(JSON.parse(await readFile(await download.path(), 'utf8')).key, '/services/mail/10.0.1.7');
    });

    testPage('an import shows mistakes and a preview first, and keeps leases', async ({ page, open, endpoint }) => {
      const { ID } = await post<{ ID: string }>(endpoint, 'lease/grant', { TTL: 600 });
      for (const name of ['same', 'other']) await put(endpoint, `/preview/${name}`, '1', ID);
      const choose = (text: string) =>
        page.getByLabel('File').setInputFiles({ name: 'a.yaml', mimeType: 'text/plain', buffer: Buffer.from(text) });
      await open('keys');
      await button(page, 'Import…').click();
      await choose('new: 1\nother: !vault');
      await page.getByText('line 2: !vault is a YAML tag').waitFor();
      assert.ok(await button(page, 'Import').isDisabled());
      await choose('new: 007\nother: 2\nsame: 1');
      await page.getByLabel('Put before each key').fill('/preview/');
      await page.getByText(/keeps the present lease of 1 key.*preview\/other/).waitFor();
      assert.deepEqual(await page.locator('dialog details').allTextContents(), [
        '1 key will be created/preview/new',
        '1 key will be changed/preview/other',
        '1 key will be unchanged/preview/same',
      ]);
      assert.equal(await storedValue(endpoint, '/preview/new'), undefined);
      await assertAccessible(page);
      await put(endpoint, '/preview/new', 'of another client');
      await button(page, 'Import').click();
      await page.getByText('Keys have changed since the preview').waitFor();
      await page.getByText('2 keys will be changed').waitFor();
      assert.equal(await storedValue(endpoint, '/preview/new'), 'of another client');
      await button(page, 'Import').click();
      await page.getByText('2 keys imported, 1 unchanged').waitFor();
      assert.equal(await storedValue(endpoint, '/preview/new'), '007');
      await open('keys?prefix=/preview/same');
      await button(page, 'Export…').click();
      await page.getByRole('combobox', { name: 'Format' }).selectOption('yaml');
      const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Export').click()]);
      assert.match(
        await readFile(await download.path(), 'utf8'),
        new RegExp(`lease: "?${BigInt(ID).toString(16)}"?\n  ttl: 600\n$`),
      );
    });

    testPage('Stop ends an import', async ({ page, open, front }) => {
      await open('keys');
      await button(page, 'Import…').click();
      const buffer = Buffer.from('{"key":"/cancelled","value":""}');
      await page.getByLabel('File').setInputFiles({ name: 'keys.jsonl', mimeType: 'text/plain', buffer });
      await page.getByText('1 key will be created').waitFor();
      const writes = front.hold((_, body) => body.includes('request_put'));
      await button(page, 'Import').click();
      await waitUntil('the write', 20_000, () => writes.length > 0);
      await button(page, 'Stop').click();
      await waitUntil('the page to abort the write', 20_000, () => writes[0]?.destroyed === true);
      await page.getByText('The import has stopped: 0 keys written').waitFor();
    });

    testPage('text of keys and values stays text', async ({ page, open, endpoint }) => {
      const hostile = '<img src=x onerror="document.title=1"><script>document.title=2שלום\u202Eevil\u0007';
      await put(endpoint, `/hostile/${hostile}`, `${hostile}\n`.repeat(18_000));
      await put(endpoint, '/hostile/json', JSON.stringify({ [hostile]: hostile }));
      await open('keys?prefix=/hostile/');
      await item(page, /img/).click();
      await page.getByRole('button', { name: /^Show all [\d,]{9}/ }).waitFor();
      await page.getByTitle('U+202E right-to-left override').first().waitFor();
      await item(page, 'json').click();
      await page.getByRole('region', { name: 'Value as JSON' }).getByText('onerror').first().waitFor();
      assert.equal(await page.locator('main img, main script').count(), 0);
      assert.equal(await page.title(), 'Keys – Quorate');
    });
  },
});
