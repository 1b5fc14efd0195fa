import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { freePorts } from '@quorate/harness';
import { waitUntil } from '@quorate/testing/network';
import type { Page, Route } from 'playwright-core';
import type { Member } from '../../gateway/messages.ts';
import { etcd, startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { quorate, startDashboardCommand, startProcessCluster } from '../../testing/processes.ts';
import { post, put, writeSampleKeys } from '../../testing/sample-content.ts';

const member = (page: Page, name: string) =>
  page.getByRole('list', { name: 'Members' }).getByRole('listitem').filter({ hasText: name });
const leader = (page: Page) => page.getByRole('listitem').filter({ has: page.getByText('Leader', { exact: true }) });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

dashboardSuite('a cluster of three members', {
  start: () => startCluster({ members: 3, flags: { 'election-timeout': 1_000 } }),
  define(testPage) {
    testPage('each member is shown with its state, and can become the leader', async ({ page, open, cluster }) => {
      await writeSampleKeys(cluster.endpoints[0] ?? '');
      await open('cluster');
      const leaderName = await leader(page).getByRole('heading').textContent();
      for (const { name } of cluster.members) await member(page, name).getByText('of 2.0 GiB').waitFor();
      await page.getByRole('img', { name: /^Log sync/ }).waitFor();
      await assertAccessible(page);
      const follower = cluster.members.find(({ name }) => name !== leaderName);
      assert.ok(follower);
      await button(page, `Make leader ${follower.name}`).click();
      await button(page, 'Make leader').click();
      await member(page, follower.name).getByText('Leader', { exact: true }).waitFor();
    });

    testPage('members are added and removed', async ({ page, open }) => {
      await open('cluster');
      await button(page, 'Add member…').click();
      await page.getByLabel('Peer addresses').fill('http://127.0.0.1:1');
      await assertAccessible(page);
      await button(page, 'Add').click();
      const learner = member(page, 'Learner');
      await learner.getByRole('button', { name: /^Promote/ }).waitFor();
      await learner.getByRole('button', { name: /^Remove/ }).click();
      const dialog = page.getByRole('dialog');
      const name = (await dialog.locator('strong').textContent()) ?? '';
      assert.ok(await dialog.getByRole('button', { name: 'Remove' }).isDisabled());
      await dialog.getByRole('textbox').fill(name);
      await dialog.getByRole('button', { name: 'Remove' }).click();
      await learner.waitFor({ state: 'detached' });
    });

    testPage('a snapshot has the whole database and its hash', async ({ page, open }) => {
      await open('cluster');
      await button(page, 'Snapshot…').click();
      const downloads = page.waitForEvent('download');
      await button(page, 'Download').click();
      const file = await readFile(await (await downloads).path());
      const [database, hash] = [file.subarray(0, -32), file.subarray(-32)];
      assert.ok(database.length >= 16_384);
      assert.deepEqual(createHash('sha256').update(database).digest(), hash);
    });

    testPage('a response that takes longer than the refresh interval is shown', async ({ page, open }) => {
      await page.clock.install();
      const requests: Route[] = [];
      await page.route('**/member/list', (route) => void requests.push(route));
      await open('cluster');
      await waitUntil('the request', 20_000, () => requests.length > 0);
      await page.clock.runFor(12_000);
      await requests[0]?.continue();
      await leader(page).waitFor();
    });

    testPage('a plot fills its width with the time that it has', async ({ page, open }) => {
      await page.clock.install();
      await open('cluster');
      const plot = page.getByRole('figure').filter({ hasText: 'Requests' });
      await waitUntil('two measurements', 20_000, async () => {
        await Promise.all([page.waitForResponse('**/metrics'), page.clock.fastForward(10_000)]);
        return plot.getByText(/ s ago/).isVisible();
      });
      assert.match((await plot.locator('.curve').getAttribute('d')) ?? '', /^M0\.0 .*L600\.0 /);
    });

    testPage('a slow member is named with the cause until it recovers', async ({ page, open, endpoint }) => {
      const { members } = (await post(endpoint, 'cluster/member/list', {})) as { members: Member[] };
      const [{ ID, name }] = members as [Member];
      const labels = `{cause="disk",member="${BigInt(ID).toString(16)}"}`;
      let slow = 1;
      await page.route('**/metrics', (route) =>
        route.fulfill({ body: `quorate_member_slow${labels} ${slow}\nquorate_member_delay_seconds${labels} 0.3\n` }),
      );
      await page.clock.install();
      await open('cluster');
      const message = page.getByText(`${name} is much slower than the other members: a sync of its log takes 300 ms.`);
      await message.waitFor();
      await assertAccessible(page);
      slow = 0;
      await page.clock.fastForward(10_000);
      await message.waitFor({ state: 'detached' });
    });

    testPage('the page of one member shows a dead peer and a lost quorum', async ({ page, cluster, endpoint }) => {
      const [, second, third] = cluster.members;
      assert.ok(second && third);
      const command = etcd === undefined ? undefined : await startDashboardCommand([endpoint]);
      const refreshUntil = (text: string) =>
        waitUntil(text, 40_000, async () => {
          await page.clock.fastForward(5_000);
          return page.getByText(text).isVisible();
        });
      try {
        await page.clock.install();
        await page.goto(`${command?.url ?? `${endpoint}/`}dashboard/#/cluster`);
        await refreshUntil('healthy. 3 of 3 voting members are connected. It tolerates the failure of 1 member.');
        await third.kill();
        await refreshUntil('degraded. 2 of 3 voting members are connected. The next failure stops the cluster.');
        await member(page, third.name).getByText('Unreachable').waitFor();
        await member(page, second.name).getByText('This member is connected').waitFor();
        await assertAccessible(page);
        await page.route('**/metrics*', (route) => route.fulfill({ status: 404 }));
        await refreshUntil('The health of the cluster is unknown.');
        await page.getByRole('link', { name: 'Live' }).click();
        await page.getByText('Watching').waitFor();
        await second.kill();
        await page.getByText('No quorum').waitFor();
        await Promise.all([second.start(), third.start()]);
        await refreshUntil('Watching');
      } finally {
        await command?.stop();
      }
    });

    testPage('a cluster without a leader and a lost server are explained', async ({ page, open, cluster, front }) => {
      const [, ...others] = cluster.members;
      for (const other of others) await other.kill();
      await page.clock.install();
      await open('cluster');
      await page.getByText('The cluster has no leader.').waitFor();
      for (const { name } of others) await member(page, name).getByText('No response from this member.').waitFor();
      front.setReachable(false);
      await page.clock.fastForward('00:05');
      await page.getByText('The server cannot be reached.').waitFor();
      front.setReachable(true);
      for (const other of others) await other.start();
      await page.getByRole('button', { name: 'Try again' }).click();
      await leader(page).waitFor();
    });
  },
});

dashboardSuite('a growing cluster', {
  start: () => startProcessCluster({ command: etcd ?? quorate }),
  define(testPage) {
    testPage('a new member gets the data as a learner and then votes', async ({ page, open, cluster }) => {
      const [port] = await freePorts(1);
      const peerUrl = `http://127.0.0.1:${port}`;
      await open('cluster');
      await button(page, 'Add member…').click();
      await page.getByLabel('Peer addresses').fill(peerUrl);
      await button(page, 'Add').click();
      await member(page, 'Learner').waitFor();
      await cluster.join('new', peerUrl);
      await button(page, 'Promote new').click();
      const promoted = page.getByText('The member is promoted');
      const refused = page.getByRole('dialog').getByRole('alert');
      // The cluster refuses until the learner has the data.
      do {
        await button(page, 'Promote').click();
        await promoted.or(refused).first().waitFor();
      } while (!(await promoted.isVisible()));
      await member(page, 'new').getByText('Follower', { exact: true }).waitFor();
    });
  },
});

dashboardSuite('a full database', {
  start: () => startCluster({ flags: { 'quota-backend-bytes': 600_000 } }),
  define(testPage) {
    testPage('the page leads from the alarm to a working cluster', async ({ page, open, endpoint }) => {
      const fill = async () => {
        for (let i = 0; i < 40; i++) await put(endpoint, '/large', 'x'.repeat(50_000));
      };
      await assert.rejects(fill, /database space exceeded/);
      await open('cluster');
      await page.getByText(/Alarm NOSPACE of member-1/).waitFor();
      await assertAccessible(page);
      await button(page, 'Compact…').click();
      await page.getByLabel('Type compact to confirm').fill('compact');
      await button(page, 'Compact').click();
      await page.getByText(/^The history before revision/).waitFor();
      await button(page, 'Defragment member-1').click();
      await page.getByLabel('Type member-1 to confirm').fill('member-1');
      await button(page, 'Defragment').click();
      await page.getByText('The database is defragmented').waitFor();
      await button(page, 'Clear the alarm…').click();
      await button(page, 'Clear').click();
      await page.getByText(/Alarm NOSPACE/).waitFor({ state: 'detached' });
      await put(endpoint, '/small', '1');
      await post(endpoint, 'kv/range', { key: btoa('/small') });
    });
  },
});
