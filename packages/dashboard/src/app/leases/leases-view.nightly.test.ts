import assert from 'node:assert/strict';
import { connect } from '@quorate/client';
import type { Page } from 'playwright-core';
import { startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible, assertFits } from '../../testing/page-checks.ts';
import { grantLease, post, put, writeSampleUsers } from '../../testing/sample-content.ts';
import { signIn } from '../../testing/sign-in.ts';

const hex = (id: string) => BigInt(id).toString(16);
const queue = (page: Page, name: string, list: 'Held by' | 'Waiting') =>
  page
    .getByRole('row')
    .filter({ has: page.getByRole('rowheader', { name, exact: true }) })
    .locator(`[data-label="${list}"] ol`);

async function search(page: Page, text: string): Promise<void> {
  await page.getByRole('searchbox', { name: 'Lease id or key' }).fill(text);
  await page.keyboard.press('Enter');
}

/** Writes the key of a lock or a campaign, as a client does before it waits. Returns the lease. */
async function enter(endpoint: string, name: string, value = '', ending = hex): Promise<string> {
  const lease = await grantLease(endpoint, 600);
  await put(endpoint, `${name}/${ending(lease)}`, value, lease);
  return lease;
}

dashboardSuite('locks and elections', {
  start: () => startCluster(),
  define(testPage) {
    testPage('a lock with a limit has the holders that the client admits', async ({ page, open, endpoint }) => {
      await open('leases');
      await page.getByText('Nobody holds a lock').waitFor();
      await using client = connect(endpoint);
      const take = () => client.lock('/pool', { limit: 3 });
      const [first, ...others] = [await take(), await take(), await take()];
      const fourth = take();
      const refresh = page.getByRole('button', { name: 'Refresh' });
      await refresh.click();
      await queue(page, '/pool', 'Waiting').waitFor();
      const listed = async (list: 'Held by' | 'Waiting') =>
        (await queue(page, '/pool', list).getByRole('link').allTextContents()).map((id) => `/pool/${id}`);
      assert.deepEqual(
        await listed('Held by'),
        [first, ...others].map(({ key }) => key),
      );
      const waiting = await listed('Waiting');
      await first.release();
      assert.deepEqual(waiting, [(await fourth).key]);
      await refresh.click();
      await queue(page, '/pool', 'Waiting').waitFor({ state: 'detached' });
      assert.deepEqual(
        await listed('Held by'),
        [...others, await fourth].map(({ key }) => key),
      );
    });

    testPage('the candidates of an election have their order and their values', async ({ page, open, endpoint }) => {
      // The order of the leases, and so that of the keys, is the reverse of the queue.
      const leases: string[] = [];
      for (let i = 0; i < 8; i++) leases.unshift(await grantLease(endpoint, 600));
      for (const [i, lease] of leases.entries()) await put(endpoint, `/vote/${hex(lease)}`, `host-${i}`, lease);
      await enter(endpoint, 'election/etcd3', 'decimal', (id) => id);
      await enter(endpoint, '/outer/inner');
      await enter(endpoint, '/outer');
      await open('leases');
      await queue(page, '/vote', 'Held by').getByText('host-0').waitFor();
      await page.getByRole('button', { name: 'Show all 7' }).click();
      assert.deepEqual(
        await queue(page, '/vote', 'Waiting').locator('.line').allTextContents(),
        [1, 2, 3, 4, 5, 6, 7].map((i) => `host-${i}`),
      );
      await queue(page, 'election/etcd3', 'Held by').getByText('decimal').waitFor();
      await page.getByText('A client of etcd still waits for 1 older key').waitFor();
      await assertAccessible(page);
      await search(page, 'inner');
      await page.getByRole('heading', { name: '1 matching lease' }).waitFor();
    });
  },
});

dashboardSuite('many leases', {
  async start() {
    const cluster = await startCluster();
    const [endpoint = ''] = cluster.endpoints;
    const write = async (number: number) => put(endpoint, `/sessions/s${number}`, '', await grantLease(endpoint, 600));
    for (let start = 0; start < 520; start += 40)
      await Promise.all(Array.from({ length: 40 }, (_, i) => write(start + i)));
    await enter(endpoint, '/services/leader', 'me');
    return cluster;
  },
  define(testPage) {
    testPage('a lock is found among 521 leases, and only a page of them is read', async ({ page, open }) => {
      let reads = 0;
      page.on('request', (request) => {
        if (request.url().includes('timetolive')) reads++;
      });
      await open('leases');
      await queue(page, '/services/leader', 'Held by').waitFor();
      await page.getByRole('heading', { name: '521 leases' }).waitFor();
      const rows = page.getByRole('button', { name: /^Revoke/ });
      await rows.nth(49).waitFor();
      assert.ok(reads <= 100, `${reads} leases were read`);
      await page.getByRole('button', { name: 'Last' }).click();
      await page.getByText('501 to 521 of 521').waitFor();
      await rows.nth(21).waitFor({ state: 'detached' });
      assert.equal(await rows.count(), 21);
      await assertAccessible(page);
      await page.setViewportSize({ width: 320, height: 700 });
      await assertFits(page);
    });

    testPage('leases are found by a key and by their id', async ({ page, open }) => {
      await open('leases');
      await search(page, '/sessions/s51');
      await page.getByRole('heading', { name: '11 matching leases' }).waitFor();
      const id = await page.getByRole('row', { name: '/sessions/s519' }).getByRole('rowheader').textContent();
      await search(page, id ?? '');
      await page.getByRole('heading', { name: '1 matching lease' }).waitFor();
      await page.getByRole('link', { name: '/sessions/s519' }).waitFor();
    });

    testPage(
      'the page tells which keys it has not searched, and a prefix reaches them',
      async ({ page, open, endpoint }) => {
        // Long names reach the limit of bytes with few keys.
        for (let i = 0; i < 40; i++) await put(endpoint, `/long/${i}/${'x'.repeat(2 ** 19)}`, '');
        await open('leases');
        await page.getByText(/The page has searched \d+ of 561 keys for locks/).waitFor();
        await page.getByText('The page has found no lock or election. Others may exist.').waitFor();
        await search(page, '/services/');
        await queue(page, '/services/leader', 'Held by').waitFor();
        await post(endpoint, 'kv/deleterange', { key: btoa('/long/'), range_end: btoa('/long0') });
      },
    );

    testPage('a restricted user sees the readable locks', async ({ page, open, endpoint }) => {
      await enter(endpoint, '/secret/lock');
      await writeSampleUsers(endpoint);
      await post(endpoint, 'auth/enable', {});
      await open('leases');
      await signIn(page, 'bob');
      await queue(page, '/services/leader', 'Held by').waitFor();
      await page.getByText('You see only the keys and locks that your roles allow you to read.').waitFor();
      assert.equal(await page.getByText('/secret/lock').count(), 0);
    });
  },
});
