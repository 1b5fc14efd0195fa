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
import { quorate, startProcessCluster } from '../../testing/processes.ts';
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
      // The cluster accepts a member only when its members have been connected for five seconds.
      const isAccepted = async () => {
        const response = page.waitForResponse(/member\/add$/);
        await button(page, 'Add').click();
        return (await response).ok();
      };
      await waitUntil('the new member', 20_000, isAccepted, 500);
      await button(page, 'Close').click();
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

    testPage('a silent server is reported, and its late response is shown', async ({ page, open }) => {
      await page.clock.install();
      const requests: Route[] = [];
      await page.route('**/member/list', (route) => void requests.push(route));
      await open('cluster');
      await page.getByText('Loading…').waitFor();
      await waitUntil('the banner', 20_000, async () => {
        await page.clock.runFor(2_000);
        return page.getByText('The server cannot be reached.').isVisible();
      });
      await requests.at(-1)?.continue();
      await leader(page).waitFor();
    });

    testPage('a plot of the metrics fills its width with the time that it has', async ({ page, open }) => {
      await page.route('**/quorate/load*', (route) => route.fulfill({ status: 404 }));
      await open('cluster');
      const plot = page.getByRole('figure').filter({ hasText: 'Requests' });
      await plot.getByText(/[1-9] s ago/).waitFor();
      assert.match((await plot.locator('.curve').getAttribute('d')) ?? '', /^M0\.0 .*L600\.0 /);
    });

    testPage('the doctor names a slow member with the cause until it recovers', async ({ page, open, endpoint }) => {
      const { members } = (await post(endpoint, 'cluster/member/list', {})) as { members: Member[] };
      const [{ ID, name }] = members as [Member];
      const labels = `{cause="disk",member="${BigInt(ID).toString(16)}"}`;
      await page.route('**/metrics*', async (route) => {
        const slow = `quorate_member_slow${labels} 1\nquorate_member_delay_seconds${labels} 0.3\n`;
        await route.fulfill({ body: slow + (await (await route.fetch()).text()) });
      });
      await open('cluster');
      const message = page.getByText(`${name} is much slower than the other members: a sync of its log takes 300 ms.`);
      await message.waitFor();
      await assertAccessible(page);
      await page.unrouteAll({ behavior: 'wait' });
      await message.waitFor({ state: 'detached' });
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
      await button(page, 'Close').click();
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
      await page.getByText(/Run “quorate ctl free-space”/).waitFor();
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
