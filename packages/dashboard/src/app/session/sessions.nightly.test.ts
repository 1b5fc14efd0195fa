import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run, scratchDir } from '@quorate/harness';
import type { Page } from 'playwright-core';
import { etcd, startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { type ProcessCluster, quorate, startProcessCluster } from '../../testing/processes.ts';
import { post, put, samplePassword, writeSampleUsers } from '../../testing/sample-content.ts';
import { signIn } from '../../testing/sign-in.ts';
import { click, storedKey } from '../../testing/write-actions.ts';

const editor = (page: Page) => page.getByRole('textbox', { name: 'Value' });

async function asRoot<Result = object>(endpoint: string, path: string, request: object): Promise<Result> {
  const { token } = await post<{ token: string }>(endpoint, 'auth/authenticate', {
    name: 'root',
    password: samplePassword,
  });
  return post<Result>(endpoint, path, request, token);
}

dashboardSuite('a change of the user', {
  async start() {
    const cluster = await startCluster();
    const [endpoint = ''] = cluster.endpoints;
    for (const key of ['/secret', '/config/a', '/services/a']) await put(endpoint, key, 'hunter2');
    await writeSampleUsers(endpoint);
    await post(endpoint, 'auth/enable', {});
    return cluster;
  },
  define(testPage) {
    /** A new password ends the sessions of a user. */
    const expireRoot = (endpoint: string) =>
      asRoot(endpoint, 'auth/user/changepw', { name: 'root', password: samplePassword });

    testPage('another user who signs in at an expiry gets a new page', async ({ page, open, endpoint }) => {
      await open('keys?key=/secret');
      await signIn(page, 'root');
      await page.getByText('hunter2').waitFor();
      await expireRoot(endpoint);
      await click(page, 'Refresh');
      await page.getByText('Your session has expired.').waitFor();
      await signIn(page, 'bob');
      await page.getByRole('treeitem', { name: '/services/' }).waitFor();
      for (const key of ['/secret', '/services/later'])
        await asRoot(endpoint, 'kv/put', { key: btoa(key), value: btoa('hunter3') });
      await page.getByRole('treeitem', { name: 'later' }).waitFor();
      assert.doesNotMatch(page.url() + (await page.content()), /hunter|secret/);
    });

    testPage('a write that waits for a login is not sent for another user', async ({ page, open, endpoint }) => {
      await open('keys?key=/config/a');
      await signIn(page, 'root');
      await click(page, 'Edit');
      await editor(page).fill('of root');
      await click(page, 'Review the change');
      await page.getByText('added: of root').waitFor();
      await expireRoot(endpoint);
      await page.getByRole('button', { name: 'Save' }).dispatchEvent('click');
      await signIn(page, 'alice');
      await page.getByRole('banner').getByText('alice').waitFor();
      await open('keys?key=/config/a');
      await click(page, 'Edit');
      assert.equal(await editor(page).inputValue(), 'hunter2');
    });

    testPage('a sign-out discards the draft and the list of changes', async ({ page, open, endpoint }) => {
      await open('live');
      await signIn(page, 'root');
      await page.getByText('Watching').waitFor();
      await asRoot(endpoint, 'kv/put', { key: btoa('/draft') });
      await page.getByRole('link', { name: '/draft' }).click();
      await click(page, 'Edit');
      await editor(page).fill('typed by root');
      await open('access');
      await click(page, 'Sign out');
      await signIn(page, 'root');
      await page.getByRole('button', { name: 'Sign out' }).waitFor();
      await page.goBack();
      await page.getByText('Select a key').waitFor();
      assert.doesNotMatch(page.url(), /draft/);
      await open('keys?key=/draft');
      await page.getByRole('button', { name: 'Edit' }).waitFor();
      await open('live');
      await page.getByText('Changes appear here as they happen.').waitFor();
    });

    testPage('a restricted user is offered only what the roles allow', async ({ page, open, endpoint }) => {
      const offers = () => page.locator('main button:enabled').allTextContents();
      await open('keys?key=/services/a');
      await signIn(page, 'bob');
      await page.locator('button:disabled', { hasText: 'Edit' }).waitFor();
      assert.deepEqual(
        (await offers()).filter((label) => label.endsWith('…')),
        ['Export…'],
      );
      for (const [view, label] of [
        ['access', 'Add user…'],
        ['cluster', 'Add member…'],
      ] as const) {
        await open(view);
        await page.getByRole('button', { name: label }).waitFor();
        assert.deepEqual(
          (await offers()).filter((one) => one.endsWith('…')),
          [],
        );
      }
      await open('keys?key=/services/a');
      const perm = { permType: 'READWRITE', key: btoa('/services/a') };
      await asRoot(endpoint, 'auth/role/grant', { name: 'service-reader', perm });
      await click(page, 'Edit');
    });
  },
});

const restores: Readonly<Record<string, (cluster: ProcessCluster, saved: string) => Promise<() => Promise<unknown>>>> =
  {
    async 'a copy of its directory'({ members: [member], prepared: [options] }, saved) {
      assert.ok(member && options);
      await member.kill();
      cpSync(options.dataDir, saved, { recursive: true });
      await member.start();
      return async () => cpSync(saved, options.dataDir, { recursive: true });
    },
    async 'a snapshot'({ endpoints, prepared: [options] }, saved) {
      assert.ok(options);
      await run(quorate, ['ctl', `--endpoints=${endpoints}`, 'snapshot', 'save', saved]);
      const { name, peerUrl, initialCluster, token } = options.membership;
      const flags = [
        `--name=${name}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        `--initial-cluster=${initialCluster}`,
        `--initial-cluster-token=${token}`,
      ];
      return () => run(quorate, ['utl', 'snapshot', 'restore', saved, `--data-dir=${options.dataDir}`, ...flags]);
    },
  };

dashboardSuite('a change of the history', {
  start: () => startProcessCluster({ command: etcd ?? quorate }),
  define(testPage) {
    for (const [index, [source, save]] of Object.entries(restores).entries())
      testPage(
        `the page starts anew if the member returns from ${source}`,
        async ({ page, open, cluster, endpoint }) => {
          const [key, member] = [`/restored-${index}`, cluster.members[0] ?? assert.fail()];
          await put(endpoint, key, 'saved');
          const restore = await save(cluster, join(scratchDir('restore'), 'saved'));
          await open('live');
          await page.getByText('Watching').waitFor();
          for (let i = 0; i < 20; i++) await put(endpoint, key, `lost ${i}`);
          await page.getByRole('link', { name: key }).first().click();
          await page.getByRole('region', { name: 'Selected key' }).getByText('lost 19').waitFor();
          await page.getByRole('link', { name: 'Cluster' }).click();
          await page
            .getByText(String((await storedKey(endpoint, key))?.modRevision.toLocaleString('en')), { exact: true })
            .waitFor();
          await page.goBack();
          await member.kill();
          rmSync(cluster.prepared[0]?.dataDir ?? '', { recursive: true });
          await restore();
          await member.start();
          await page.getByText('The cluster has another history now').waitFor();
          await page.getByText('saved', { exact: true }).waitFor();
          await open('live');
          await page.getByText('Watching').waitFor();
          await put(endpoint, key, 'after the restore');
          await page.getByText('after the restore').waitFor();
          assert.equal(await page.getByText(/^lost/).count(), 0);
        },
      );

    testPage('a restart keeps the draft', async ({ page, open, cluster, endpoint }) => {
      await put(endpoint, '/kept', 'old');
      await open('keys?key=/kept');
      await click(page, 'Edit');
      await editor(page).fill('mine');
      await cluster.members[0]?.kill();
      await page.getByRole('complementary', { name: 'Outage' }).waitFor();
      await cluster.members[0]?.start();
      await page.getByRole('complementary', { name: 'Outage' }).waitFor({ state: 'detached' });
      assert.equal(await editor(page).inputValue(), 'mine');
    });
  },
});
