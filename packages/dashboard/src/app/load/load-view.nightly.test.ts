import assert from 'node:assert/strict';
import type { LoadResponse } from '@quorate/api';
import { waitUntil } from '@quorate/testing/network';
import type { Page } from 'playwright-core';
import { etcd, startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { Front } from '../../testing/front.ts';
import { assertAccessible, assertFits } from '../../testing/page-checks.ts';
import { post, samplePassword, writeSampleUsers } from '../../testing/sample-content.ts';
import { startSampleLoad, writeProgramUsers } from '../../testing/sample-load.ts';
import { signIn } from '../../testing/sign-in.ts';

const names = (page: Page, table: string) => page.getByRole('region', { name: table }).getByRole('rowheader');

dashboardSuite('three programs that cause load', {
  async start() {
    const cluster = await startCluster({ members: 3, flags: { 'election-timeout': 2_000, 'bcrypt-cost': 4 } });
    const [endpoint = ''] = cluster.endpoints;
    // The members reject the calls for users until they have agreed on the version of the cluster.
    await waitUntil('the version', 60_000, () =>
      post(endpoint, 'auth/user/list', {}).then(
        () => true,
        () => false,
      ),
    );
    await writeSampleUsers(endpoint);
    await writeProgramUsers(endpoint);
    await post(endpoint, 'auth/enable', {});
    const stopLoad = await startSampleLoad(cluster.endpoints, true);
    const { members, endpoints } = cluster;
    return { members, endpoints, stop: () => stopLoad().then(() => cluster.stop()) };
  },
  define(testPage) {
    if (etcd !== undefined) {
      testPage('etcd has the plots of its metrics, and no tables', async ({ page, open }) => {
        await open('load');
        await page.getByText('etcd has no such counts.').waitFor();
        await page.getByRole('img', { name: /^Requests: .* now/ }).waitFor();
      });
      return;
    }

    testPage('the page of one member names the greedy client of another member', async ({ page, endpoint }) => {
      await page.goto(`${endpoint}/dashboard/#/load`);
      await signIn(page, 'root');
      await page.getByText(/^The busiest client is user importer\. It causes (9\d|100)\s% of/).waitFor();
      for (const name of ['user shop', 'user registry']) await names(page, 'Clients').getByText(name).waitFor();
      assert.match((await names(page, 'Clients').first().textContent()) ?? '', /^user importer 127\.0\.0\.1:/);
      assert.deepEqual((await names(page, 'Prefixes').allTextContents()).slice(0, 2), [
        '/imports/',
        '/imports/orders/',
      ]);
      await assertAccessible(page);
      await page.getByLabel('Received by').selectOption({ label: 'member-2' });
      await names(page, 'Clients').getByText('user importer').waitFor({ state: 'detached' });
      await names(page, 'Clients').getByText('user registry').waitFor();
      await page.getByLabel('Received by').selectOption('');
      await page.setViewportSize({ width: 360, height: 740 });
      await assertFits(page);
      await page.getByRole('link', { name: '/imports/orders/' }).click();
      await page.getByText(/^Whole tree: [\d.]+ KiB in \d+ keys, .* of history$/).waitFor();
      await page.getByRole('treeitem', { name: /^0-0 ?[\d.]+ KiB$/ }).waitFor();
    });

    testPage('it shows all members, and plots from before it was opened', async ({ page, endpoint, cluster }) => {
      const { token } = await post<{ token: string }>(endpoint, 'auth/authenticate', {
        name: 'root',
        password: samplePassword,
      });
      await waitUntil('three points', 20_000, async () => {
        const { members } = await post<LoadResponse>(endpoint, 'quorate/load', { historyAfterMs: 0 }, token);
        return members.every((one) => one.state === 'reporting' && one.load.history.length >= 3);
      });
      // The member serves this page itself, and the page gets only one report.
      const front = await Front.open(endpoint);
      front.hold((path, body) => path.endsWith('/quorate/load') && JSON.parse(body).historyAfterMs !== 0);
      try {
        await page.goto(`${front.url}#/cluster`);
        await signIn(page, 'root');
        await page
          .getByRole('figure')
          .filter({ hasText: 'Latency' })
          .getByText(/ s ago/)
          .waitFor();
        const cards = await page.getByRole('list', { name: 'Members' }).getByRole('listitem').allTextContents();
        assert.equal(cards.length, 3);
        for (const card of cards)
          assert.match(card, /Revision[\d,]+Lag(none|\d+ entr).*Latency.* ms.*Database.* in use/);
        // A member defragments only itself.
        const defragment = page.getByRole('button', { name: /^Defragment/ });
        assert.equal(await defragment.getAttribute('aria-label'), `Defragment ${cluster.members[0]?.name}`);
      } finally {
        await front.close();
      }
    });

    testPage('only root sees the load, and not after a sign-out', async ({ page, open }) => {
      await open('load');
      await signIn(page, 'root');
      await names(page, 'Clients').getByText('user importer').waitFor();
      await page.getByRole('button', { name: 'Sign out' }).click();
      await signIn(page, 'alice');
      await page.getByText('Only a user with the role root sees the load').waitFor();
      assert.equal(await page.getByText('importer').count(), 0);
    });
  },
});
