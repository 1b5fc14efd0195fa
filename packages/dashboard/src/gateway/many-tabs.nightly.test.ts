import assert from 'node:assert/strict';
import { etcd, startCluster } from '../testing/cluster.ts';
import { dashboardSuite } from '../testing/dashboard-suite.ts';
import { Front } from '../testing/front.ts';
import { assertManyTabsFollow } from '../testing/many-tabs.ts';
import { startDashboardCommand } from '../testing/processes.ts';
import { post, put } from '../testing/sample-content.ts';

dashboardSuite('the connections of watches', {
  start: () => startCluster(),
  prefix: '/etcd',
  define(testPage) {
    if (etcd === undefined) {
      testPage("twelve tabs of a member's page follow a key", ({ page, endpoint }) =>
        assertManyTabsFollow(page.context(), `${endpoint}/dashboard/`, (key, value) => put(endpoint, key, value)),
      );
    }

    testPage('twelve tabs of the command follow a key', async ({ page, endpoint }) => {
      const command = await startDashboardCommand([endpoint]);
      try {
        await assertManyTabsFollow(page.context(), `${command.url}dashboard/`, (key, value) =>
          put(endpoint, key, value),
        );
      } finally {
        await command.stop();
      }
    });

    testPage('a watch gets a new socket after a lost connection', async ({ page, open, endpoint, front }) => {
      const posts: string[] = [];
      page.on('request', (request) => request.url().includes('/v3/watch') && posts.push(request.method()));
      await open('live?prefix=/lost/');
      await page.getByText('Watching').waitFor();
      front.disconnect();
      await put(endpoint, '/lost/large', 'x'.repeat(1_000_000));
      await post(endpoint, 'kv/deleterange', { key: btoa('/lost/large') });
      await page.getByRole('link', { name: '/lost/large' }).nth(1).waitFor();
      assert.ok(!posts.includes('POST'));
      assert.equal(front.socketCount, 1);
    });

    testPage('a watch works behind a proxy that passes no upgrades', async ({ page, endpoint, front }) => {
      const proxy = await Front.open(front.url);
      proxy.setPassesUpgrades(false);
      // The browser logs the failed upgrade as an error, which the suite forbids for its own page.
      const tab = await page.context().newPage();
      try {
        await tab.goto(new URL('/etcd/dashboard/#/live?prefix=/plain/', proxy.url).href);
        await tab.getByText('Watching').waitFor();
        await put(endpoint, '/plain/key', 'value');
        await tab.getByRole('link', { name: '/plain/key' }).waitFor();
      } finally {
        await proxy.close();
      }
    });
  },
});
