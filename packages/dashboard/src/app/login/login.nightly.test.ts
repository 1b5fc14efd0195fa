import assert from 'node:assert/strict';
import { waitUntil } from '@quorate/testing/network';
import { etcd, startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { quorate, startProcessCluster } from '../../testing/processes.ts';
import {
  grantLease,
  post,
  put,
  samplePassword,
  writeSampleKeys,
  writeSampleUsers,
} from '../../testing/sample-content.ts';
import { signIn } from '../../testing/sign-in.ts';

async function tokenOf(endpoint: string, name: string): Promise<string> {
  return (await post<{ token: string }>(endpoint, 'auth/authenticate', { name, password: samplePassword })).token;
}

dashboardSuite('the login', {
  async start() {
    const cluster = await startCluster();
    const [endpoint = ''] = cluster.endpoints;
    await writeSampleKeys(endpoint);
    await writeSampleUsers(endpoint);
    for (const key of ['/config/shop/leased', '/secret']) await put(endpoint, key, '', await grantLease(endpoint, 600));
    await post(endpoint, 'auth/role/grant', { name: 'service-reader', perm: { key: btoa('/files/logo.bin') } });
    await post(endpoint, 'auth/enable', {});
    return cluster;
  },
  define(testPage) {
    testPage('a cluster with authentication asks for a user', async ({ page, open }) => {
      await open('keys');
      await page.getByRole('dialog', { name: 'Sign in' }).waitFor();
      await assertAccessible(page);
      await signIn(page, 'root', 'wrong');
      await page.getByText('The user name or the password is wrong.').waitFor();
      await signIn(page, 'root');
      await page.getByRole('treeitem', { name: '/config/' }).waitFor();
      await page.getByRole('button', { name: 'Sign out' }).waitFor();
    });

    testPage('the token stays in memory', async ({ page, open }) => {
      await open('keys');
      await signIn(page, 'root');
      await page.getByRole('treeitem', { name: '/config/' }).waitFor();
      const stored = await page.evaluate(() => [
        ...Object.keys({ ...localStorage, ...sessionStorage }),
        document.cookie,
      ]);
      assert.deepEqual(stored, ['']);
      await page.reload();
      await page.getByRole('dialog', { name: 'Sign in' }).waitFor();
    });

    testPage('an idle page reads only the metrics, so that its token can expire', async ({ page, open }) => {
      await open('access');
      await signIn(page, 'root');
      await page.getByRole('heading', { name: 'config-editor' }).waitFor();
      const paths: string[] = [];
      page.on('request', (request) => paths.push(new URL(request.url()).pathname));
      await waitUntil(
        'three rounds of metrics alone',
        20_000,
        () => String(paths.slice(-3)) === '/metrics,/metrics,/metrics',
      );
    });

    testPage('a token from elsewhere works too', async ({ page, open, endpoint }) => {
      await open('keys');
      await page.getByRole('button', { name: 'Use a token (JWT)' }).click();
      await page.getByLabel('Token', { exact: true }).fill(await tokenOf(endpoint, 'root'));
      await page.getByRole('button', { name: 'Sign in' }).click();
      await page.getByRole('treeitem', { name: '/config/' }).waitFor();
    });

    testPage('the views of a restricted user start from the ranges of the roles', async ({ page, open, endpoint }) => {
      await open('live');
      await signIn(page, 'alice');
      await page.getByText('Watching').waitFor();
      const token = await tokenOf(endpoint, 'root');
      for (const key of ['/config/shop/news', '/private/news', '/services/news'])
        await post(endpoint, 'kv/put', { key: btoa(key) }, token);
      for (const name of ['/config/shop/news', '/services/news']) await page.getByRole('link', { name }).waitFor();
      await open('keys');
      await page.getByRole('treeitem', { name: '/services/' }).waitFor();
      assert.match(
        (await page.getByRole('treeitem').allTextContents()).join(' '),
        /^\/config\/5 \/files\/1 \/services\/\d+$/,
      );
      await page.getByRole('searchbox', { name: 'Find' }).fill('news');
      await page.getByText(/^Found in 2 of/).waitFor();
      await page.getByRole('link', { name: 'keys with the prefix /config/' }).click();
      await page.getByText('Found in 1 of 5 keys.').waitFor();
      await assertAccessible(page);
      await open('leases');
      await page.getByRole('link', { name: '/config/shop/leased' }).waitFor();
      await open('access');
      await page.getByRole('heading', { name: 'config-editor' }).waitFor();
      await open('cluster');
      await page.getByText('The cluster is healthy.').waitFor();
    });

    testPage('the tree of a restricted user follows the readable keys', async ({ page, open, endpoint }) => {
      await open('keys');
      await signIn(page, 'alice');
      await page.getByRole('treeitem', { name: '/services/' }).click();
      await page.getByRole('treeitem', { name: 'web/' }).waitFor();
      const token = await tokenOf(endpoint, 'root');
      for (const key of ['/private/followed', '/services/followed'])
        await post(endpoint, 'kv/put', { key: btoa(key) }, token);
      await page.getByRole('treeitem', { name: 'followed' }).waitFor();
      assert.equal(await page.getByRole('treeitem', { name: '/private/' }).count(), 0);
    });

    testPage('a missing permission is explained', async ({ page, open }) => {
      await open('keys?prefix=/sessions/');
      await signIn(page, 'alice');
      await page.getByText('Your user has no permission for this.').first().waitFor();
      await open('keys?prefix=/config/');
      await page.getByRole('treeitem', { name: 'banner' }).click();
      await page.getByText('Summer sale').waitFor();
    });

    testPage('an expired session asks again and loses nothing', async ({ page, open, endpoint }) => {
      await open('keys?prefix=/config/&key=/config/shop/banner');
      await signIn(page, 'alice');
      await page.getByRole('button', { name: 'Edit' }).click();
      await page.getByRole('textbox', { name: 'Value' }).fill('typed before the session expired');
      // A new password ends the sessions of the user.
      const change = { name: 'alice', password: samplePassword };
      await post(endpoint, 'auth/user/changepw', change, await tokenOf(endpoint, 'root'));
      await page.getByRole('button', { name: 'Review the change' }).click();
      await page.getByText('Your session has expired.').waitFor();
      await signIn(page, 'alice');
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByText(/^Saved in revision/).waitFor();
      await page.getByText('typed before the session expired').waitFor();
    });

    testPage('nobody is signed in after a sign-out', async ({ page, open }) => {
      await open('keys');
      await signIn(page, 'root');
      await page.getByRole('button', { name: 'Sign out' }).click();
      await page.getByRole('dialog', { name: 'Sign in' }).waitFor();
      await page.getByRole('button', { name: 'Not now' }).click();
      await page.getByText('You are not signed in.').first().waitFor();
    });
  },
});

dashboardSuite('three members with TLS and users', {
  start: () => startProcessCluster({ command: etcd ?? quorate, members: 3, isSecure: true }),
  define(testPage) {
    testPage(
      'one login shows all members, and lasts when one of them fails',
      async ({ page, open, front, cluster }) => {
        const { origin } = new URL(front.url);
        await writeSampleUsers(origin);
        await post(origin, 'auth/enable', {});
        await open('keys');
        await signIn(page, 'root');
        await page.getByText('The cluster has no keys yet.').waitFor();
        await open('cluster');
        await page.getByText('of 2.0 GiB').nth(2).waitFor();
        await cluster.members[0]?.kill();
        await page.getByText('No response from this member.').waitFor({ timeout: 60_000 });
        assert.equal(await page.getByText('of 2.0 GiB').count(), 2);
      },
    );
  },
});
