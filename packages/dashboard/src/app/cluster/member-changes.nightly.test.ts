import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Child, freePorts, scratchDir } from '@quorate/harness';
import { waitUntil } from '@quorate/testing/network';
import type { Page } from 'playwright-core';
import type { StatusResponse } from '../../gateway/messages.ts';
import { etcd } from '../../testing/cluster.ts';
import type { Cluster, Member } from '../../testing/cluster-types.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { quorate, startDashboardCommand, startProcessCluster } from '../../testing/processes.ts';
import { post, put } from '../../testing/sample-content.ts';
import { click, confirm, storedKey } from '../../testing/write-actions.ts';

const command = etcd ?? quorate;
const card = (page: Page, name: string) =>
  page
    .getByRole('list', { name: 'Members' })
    .getByRole('listitem')
    .filter({ has: page.getByRole('heading', { name }) });

async function rolesOf({
  members,
}: Cluster): Promise<{ readonly leader: Member; readonly followers: readonly Member[] }> {
  const statuses = await Promise.all(
    members.map(({ endpoint }) => post<StatusResponse>(endpoint, 'maintenance/status', {})),
  );
  const leader = members[statuses.findIndex(({ header, leader }) => header?.member_id === leader)] ?? assert.fail();
  return { leader, followers: members.filter((member) => member !== leader) };
}

dashboardSuite('a cluster of one member', {
  start: () => startProcessCluster({ command }),
  define(testPage) {
    testPage(
      'a new voter needs a confirmed warning, and the shown command starts it',
      async ({ page, open, endpoint }) => {
        const [peerPort, clientPort] = await freePorts(2);
        await open('cluster');
        await click(page, 'Add member…');
        await page.getByLabel('Peer addresses').fill(`http://127.0.0.1:${peerPort}`);
        await page.getByLabel('Client address').fill(`http://127.0.0.1:${clientPort}`);
        await page.getByLabel('As a learner').uncheck();
        await page.getByText('The cluster stops until the new member runs').waitFor();
        assert.ok(await page.getByRole('button', { name: 'Add', exact: true }).isDisabled());
        await confirm(page, 'stop');
        await click(page, 'Add');
        const flags = (await page.locator('dialog .command').textContent())?.replace(/^(quorate|etcd) /, '');
        await assertAccessible(page);
        const child = new Child('sh', [
          '-c',
          `exec "$0" ${flags} --data-dir="$1"`,
          command,
          join(scratchDir('joiner'), 'data'),
        ]);
        try {
          await click(page, 'Close');
          await child.waitForLog(/serving client traffic/);
          await page.getByText('2 of 2 voting members').waitFor();
          await put(endpoint, '/joined', '');
        } finally {
          await child.stop('SIGKILL');
        }
      },
    );
  },
});

dashboardSuite('changes of three members', {
  start: () => startProcessCluster({ command, members: 3 }),
  define(testPage) {
    testPage('editing and Live continue across a change of the leader', async ({ page, open, cluster, endpoint }) => {
      await put(endpoint, '/across', 'old');
      await open('live');
      await page.getByText('Watching').waitFor();
      await open('keys?key=/across');
      await click(page, 'Edit');
      await page.getByRole('textbox', { name: 'Value' }).fill('mine');
      const { leader, followers } = await rolesOf(cluster);
      const other = followers[0]?.endpoint ?? '';
      await leader.kill();
      await waitUntil('a new leader', 30_000, () =>
        put(other, '/between', '').then(
          () => true,
          () => false,
        ),
      );
      await page.getByRole('complementary', { name: 'Outage' }).getByText(leader.name).first().waitFor();
      await click(page, 'Review the change');
      await click(page, 'Save');
      await page.getByText(/^Saved in revision/).waitFor();
      assert.equal((await storedKey(other, '/across'))?.value, 'mine');
      await open('live');
      for (const name of ['/between', '/across']) await page.getByRole('link', { name }).first().waitFor();
      await leader.start();
    });

    testPage('a refusal because of a dead member names that reason', async ({ page, open, cluster }) => {
      const {
        followers: [dead, living],
      } = await rolesOf(cluster);
      assert.ok(dead && living);
      await dead.kill();
      await open('cluster');
      await page.getByText('No response from this member.').waitFor();
      await click(page, 'Add member…');
      await page.getByLabel('Peer addresses').fill('http://127.0.0.1:1');
      await page.getByLabel('As a learner').uncheck();
      await confirm(page, 'stop');
      await click(page, 'Add');
      await page.getByText('The cluster refuses this change of its members').waitFor();
      await click(page, 'Cancel');
      await click(page, `Remove ${living.name}`);
      await page.getByText('The cluster would lose its quorum').waitFor();
      await confirm(page, living.name);
      await click(page, 'Remove');
      await page.getByText('The cluster refuses this change of its members').waitFor();
      await dead.start();
    });

    testPage(
      'the page of a follower links to the leader, and explains the removal of its own member',
      async ({ page, cluster }) => {
        const {
          leader,
          followers: [own],
        } = await rolesOf(cluster);
        assert.ok(own);
        const served = etcd === undefined ? undefined : await startDashboardCommand([own.endpoint]);
        try {
          await page.goto(`${served?.url ?? `${own.endpoint}/`}dashboard/#/cluster`);
          const link = card(page, own.name).getByRole('link', {
            name: `Make leader on the dashboard of ${leader.name}`,
          });
          assert.equal(await link.getAttribute('href'), `${leader.endpoint}/dashboard/#/cluster`);
          await click(page, `Remove ${own.name}`);
          await page.getByText('the page stops working too').waitFor();
          await confirm(page, own.name);
          // The cluster refuses until the restarted member has been connected for five seconds.
          const refusal = page.getByText('The cluster refuses this change');
          const banner = page.getByText('You have removed the only member that this page can call.');
          do {
            await click(page, 'Remove');
            await banner.or(refusal).first().waitFor();
          } while (await refusal.isVisible());
          await page.getByRole('link', { name: new RegExp(`^${leader.name}`) }).waitFor();
          assert.doesNotMatch(
            (await page.locator('main').textContent()) ?? '',
            /cluster is down|has no (quorum|leader)|Unreachable/,
          );
        } finally {
          await served?.stop();
        }
      },
    );
  },
});
