import assert from 'node:assert/strict';
import { waitUntil } from '@quorate/testing/network';
import type { Calls } from '../../gateway/messages.ts';
import { startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import type { ServerAnswer } from '../../testing/front.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { grantLease, post, put } from '../../testing/sample-content.ts';
import { click, confirm, storedKey } from '../../testing/write-actions.ts';

const isPut = (_: string, body: string) => body.includes('request_put');
const failure = (status: number, code: number, message: string): ServerAnswer => ({
  status,
  headers: { 'content-type': 'application/json' },
  body: Buffer.from(JSON.stringify({ code, message })),
});

dashboardSuite('the dialogs that write', {
  start: () => startCluster(),
  define(testPage) {
    testPage(
      'a revoke counts the present keys, and a timeout is no lost quorum',
      async ({ page, open, endpoint, front }) => {
        const lease = await grantLease(endpoint, 600);
        const id = BigInt(lease).toString(16);
        await put(endpoint, '/leased/a', '', lease);
        await open('leases');
        await page.getByRole('link', { name: '/leased/a' }).waitFor();
        for (const key of ['/leased/b', '/leased/c']) await put(endpoint, key, '', lease);
        await click(page, `Revoke ${id}`);
        await page.getByText('deletes its 3 keys').waitFor();
        await confirm(page, id);
        const timeout = failure(503, 14, 'etcdserver: request timed out');
        front.intercept(
          (path) => path.endsWith('lease/revoke'),
          (forward) => forward().then(() => timeout),
        );
        await click(page, 'Revoke');
        await page.getByText('The outcome is unknown').waitFor();
        assert.doesNotMatch((await page.getByRole('dialog').textContent()) ?? '', /quorum|cannot be reached/);
        await assertAccessible(page);
        await click(page, 'Check');
        await page.getByText('The lease is revoked').waitFor();
      },
    );

    testPage(
      'a save that the browser repeats is no conflict, and a lost one can be sent again',
      async ({ page, open, endpoint, front }) => {
        await put(endpoint, '/twice', 'old');
        await open('keys?key=/twice');
        await click(page, 'Edit');
        await page.getByRole('textbox', { name: 'Value' }).fill('mine');
        await click(page, 'Review the change');
        front.intercept(isPut, async () => undefined);
        await click(page, 'Save');
        await click(page, 'Check');
        await page.getByText('The page cannot find your change').waitFor();
        front.intercept(isPut, (forward) => forward().then(forward));
        await click(page, 'Save');
        await page.getByText('The key has your value').waitFor();
        assert.equal((await storedKey(endpoint, '/twice'))?.version, 2);
      },
    );

    testPage(
      'the user can stop waiting, and learns the outcome after leaving the view',
      async ({ page, open, endpoint, front }) => {
        await put(endpoint, '/slow', 'old');
        await open('live');
        await open('keys?key=/slow');
        await click(page, 'Delete…');
        const isDelete = (_: string, body: string) => body.includes('request_delete_range');
        front.hold(isDelete);
        await click(page, 'Delete');
        await click(page, 'Stop waiting');
        await click(page, 'Check');
        front.stopHolding();
        front.intercept(isDelete, () =>
          page
            .goBack()
            .then(() => page.getByText('Watching').waitFor())
            .then(() => undefined),
        );
        await click(page, 'Delete');
        await page.getByText('Delete the key: The outcome is unknown').waitFor();
      },
    );

    testPage('"Delete all" can include the keys that keep coming', async ({ page, open, endpoint }) => {
      await put(endpoint, '/busy/1', '');
      await open('keys?prefix=/busy/');
      await click(page, 'Delete all…');
      await confirm(page, '/busy/');
      await put(endpoint, '/busy/2', '');
      await click(page, 'Delete 1 key');
      await page.getByLabel('Also delete the keys').check();
      await confirm(page, '/busy/');
      await put(endpoint, '/busy/3', '');
      await click(page, 'Delete 2 keys');
      await page.getByText('3 keys deleted').waitFor();
    });

    testPage(
      'a key that keeps changing can be saved, renamed and imported',
      async ({ page, open, endpoint, front }) => {
        const change = (key: string, value: string) =>
          front.intercept(isPut, (forward) => put(endpoint, key, value).then(forward));
        const override = () => page.getByLabel(/even if/).check();
        await put(endpoint, '/hot', 'old');
        await open('keys?key=/hot');
        await click(page, 'Edit');
        await page.getByRole('textbox', { name: 'Value' }).fill('mine');
        await click(page, 'Review the change');
        for (const value of ['1', '2']) change('/hot', value);
        await click(page, 'Save');
        await override();
        await click(page, 'Save over it');
        await click(page, 'Rename…');
        assert.equal((await storedKey(endpoint, '/hot'))?.value, 'mine');
        await page.getByLabel('New key').fill('/moved');
        for (const value of ['3', '4']) change('/hot', value);
        await click(page, 'Rename');
        await override();
        await click(page, 'Rename');
        await page.getByText('The key is renamed').waitFor();
        assert.equal((await storedKey(endpoint, '/moved'))?.value, '4');
        await click(page, 'Import…');
        const buffer = Buffer.from('{"key":"/moved","value":"imported"}');
        await page.getByLabel('File').setInputFiles({ name: 'keys.jsonl', mimeType: 'text/plain', buffer });
        for (const value of ['5', '6']) change('/moved', value);
        await click(page, 'Import');
        await override();
        await click(page, 'Import');
        await page.getByText('1 key imported').waitFor();
        assert.equal((await storedKey(endpoint, '/moved'))?.value, 'imported');
      },
    );

    testPage(
      'Escape keeps the text of a new key, and a failed Create leaves no lease',
      async ({ page, open, endpoint, front }) => {
        await open('keys');
        await click(page, 'Create…');
        await page.getByLabel('Key', { exact: true }).fill('/new');
        await page.getByLabel('Expires after seconds').fill('500');
        await page.getByRole('textbox', { name: 'Value' }).fill('typed');
        for (let i = 0; i < 3; i++) await page.keyboard.press('Escape');
        await page.getByText('To discard your input').waitFor();
        assert.equal(await page.getByRole('textbox', { name: 'Value' }).inputValue(), 'typed');
        const leases = async () =>
          (await post<Calls['lease/leases'][1]>(endpoint, 'lease/leases', {})).leases?.length ?? 0;
        front.intercept(isPut, async () => {
          assert.equal(await leases(), 1);
          return failure(400, 3, 'etcdserver: request is too large');
        });
        await click(page, 'Create');
        await page.getByText('request is too large').waitFor();
        await waitUntil('the end of the lease', 20_000, async () => (await leases()) === 0);
        await click(page, 'Cancel');
        await click(page, 'Create…');
        await page.keyboard.press('Escape');
        await page.getByRole('dialog').waitFor({ state: 'detached' });
      },
    );

    testPage('Rename keeps a line end of the name', async ({ page, open, endpoint }) => {
      await put(endpoint, '/two\nlines', 'v');
      await open('keys?key=/two%0Alines');
      await click(page, 'Rename…');
      const field = page.getByLabel('New key');
      await field.fill(`${await field.inputValue()}-new`);
      await click(page, 'Rename');
      await page.getByText('The key is renamed').waitFor();
      assert.equal((await storedKey(endpoint, '/two\nlines-new'))?.value, 'v');
    });

    testPage('Live keeps its list and its filter while the user follows a link', async ({ page, open, endpoint }) => {
      await open('live');
      await page.getByText('Watching').waitFor();
      await page.getByLabel('Key contains').fill('live');
      await put(endpoint, '/live/first', '');
      await page.getByRole('link', { name: '/live/first' }).click();
      await page.getByRole('heading', { name: '/live/first' }).waitFor();
      for (const key of ['/other', '/live/second']) await put(endpoint, key, '');
      await page.goBack();
      await page.getByRole('link', { name: '/live/second' }).waitFor();
      assert.deepEqual(await page.locator('.change a').allTextContents(), ['/live/second', '/live/first']);
    });

    testPage(
      'Access follows other clients, and shows the applied half of a change',
      async ({ page, open, endpoint, front }) => {
        await open('access');
        await page.getByText('The cluster has no users.').waitFor();
        await post(endpoint, 'auth/user/add', { name: 'carol', password: 'secret' });
        for (const name of ['first', 'second']) await post(endpoint, 'auth/role/add', { name });
        await click(page, 'Roles of carol');
        for (const name of ['first', 'second']) await page.getByRole('checkbox', { name }).check();
        front.intercept(
          (path, body) => path.endsWith('user/grant') && body.includes('second'),
          async () => failure(429, 8, 'etcdserver: too many requests'),
        );
        await click(page, 'Save');
        await page.getByText('too many requests').waitFor();
        await page.getByText('Already applied: granted first.').waitFor();
        await click(page, 'Cancel');
        await page.getByRole('list', { name: 'Users' }).getByText('first').waitFor();
      },
    );
  },
});
