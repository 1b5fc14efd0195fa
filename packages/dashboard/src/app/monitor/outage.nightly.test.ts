import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import type { Page } from 'playwright-core';
import { etcd, startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { startDashboardCommand } from '../../testing/processes.ts';
import { grantLease, put } from '../../testing/sample-content.ts';

const banner = (page: Page) => page.getByRole('complementary', { name: 'Outage' });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const go = (page: Page, name: string) => page.getByRole('navigation').getByRole('link', { name }).click();
const enabledActions = async (page: Page) =>
  (await page.locator('main button:enabled').allTextContents()).filter((text) => /…$|^Edit$/.test(text));

/** Visits all views of a page without a quorum. */
async function checkViews(page: Page, deadAddress: string): Promise<void> {
  const show = async (view: string, text: string | RegExp) => {
    await go(page, view);
    await page.getByRole('main').getByText(text).first().waitFor();
    await banner(page).getByText('No quorum: the data may be stale.').waitFor();
    if (view !== 'Cluster') await banner(page).getByText(`${deadAddress}:`).getByText('Next step').waitFor();
    await assertAccessible(page);
    return enabledActions(page);
  };
  assert.deepEqual(await show('Live', 'No quorum'), []);
  assert.deepEqual(await show('Leases', '/outage/leased'), []);
  assert.deepEqual(await show('Access', 'This appears when the cluster serves requests again.'), []);
  assert.deepEqual(await show('Load', 'Requests'), []);
  assert.deepEqual(await show('Cluster', 'The cluster has no leader.'), ['Snapshot…', 'Defragment…']);
  await page.getByText('Further steps').first().click();
  await page.getByText('quorate recover --backup=<location of the backup> <its usual flags>').waitFor();
  await assertAccessible(page);
}

dashboardSuite('an outage', {
  start: () => startCluster({ members: 3, flags: { 'election-timeout': 1_000 } }),
  define(testPage) {
    testPage('the page of one member helps until the quorum is back', async ({ page, cluster, endpoint }) => {
      const [, second, third] = cluster.members;
      assert.ok(second && third);
      for (const value of ['first value', 'last value']) await put(endpoint, '/outage/key', value);
      await put(endpoint, '/outage/leased', '', await grantLease(endpoint, 600));
      const command = etcd === undefined ? undefined : await startDashboardCommand([endpoint]);
      const url = `${command?.url ?? `${endpoint}/`}dashboard/#/`;
      try {
        await page.goto(`${url}cluster`);
        await page.getByText('3 of 3 voting members are connected. It tolerates the failure of 1 member.').waitFor();
        await third.kill();
        await page.getByText('degraded. 2 of 3 voting members are connected. The next failure stops').waitFor();
        await page.getByText(`No response from this member.`).waitFor();
        await page.goto(`${url}keys?key=/outage/key`);
        await banner(page)
          .getByText(new RegExp(`^${third.name} is down.*${third.endpoint}.*Next step: Start it`))
          .waitFor();
        await button(page, 'Rename…').click();

        await second.kill();
        await page.getByRole('dialog').getByText('This is not possible without a quorum.').waitFor();
        assert.ok(await button(page, 'Rename').isDisabled());
        await page.reload();
        await page.getByText('last value').waitFor();
        await page.getByRole('treeitem', { name: 'leased' }).waitFor();
        assert.deepEqual(await enabledActions(page), ['Export…']);
        await button(page, 'Export…').click();
        const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Export').click()]);
        assert.match(await readFile(await download.path(), 'utf8'), /last value/);
        await page.keyboard.press('Escape');
        await button(page, 'History').click();
        await page.getByRole('button', { name: /^Created/ }).waitFor();
        await checkViews(page, second.endpoint);

        await go(page, 'Access');
        await Promise.all([second.start(), third.start()]);
        await banner(page).waitFor({ state: 'detached' });
        await button(page, 'Add user…').click();
      } finally {
        await command?.stop();
      }
    });

    testPage(
      'a lost server is explained, and the keys are read again after it',
      async ({ page, open, front, endpoint }) => {
        await open('keys?prefix=/outage/');
        await page.getByRole('treeitem', { name: 'leased' }).waitFor();
        front.setReachable(false);
        await banner(page).getByText('The server cannot be reached.').waitFor();
        assert.deepEqual(await enabledActions(page), []);
        await assertAccessible(page);
        await put(endpoint, '/outage/meanwhile', '');
        front.setReachable(true);
        await page.getByRole('treeitem', { name: 'meanwhile' }).waitFor();
        await banner(page).waitFor({ state: 'detached' });
      },
    );

    testPage('without metrics and reports the health is unknown', async ({ page, open, cluster }) => {
      await page.route(/metrics|quorate\/load/, (route) => route.fulfill({ status: 404 }));
      await cluster.members[2]?.kill();
      await open('cluster');
      await page.getByText('The health of the cluster is unknown.').waitFor();
    });
  },
});
