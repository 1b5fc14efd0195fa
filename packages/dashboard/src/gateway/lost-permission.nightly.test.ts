import assert from 'node:assert/strict';
import { startCluster } from '../testing/cluster.ts';
import { dashboardSuite } from '../testing/dashboard-suite.ts';
import { post, samplePassword, writeSampleUsers } from '../testing/sample-content.ts';
import { signIn } from '../testing/sign-in.ts';

const views = {
  'an open key': { path: 'keys?prefix=/services/&key=/services/key', ready: 'permitted value' },
  Live: { path: 'live?prefix=/services/', ready: /^Watching/ },
  History: { path: 'keys?prefix=/services/&key=/services/key&show=history', ready: 'permitted value' },
};

const noPermission = 'Your user has no permission for this.';

const losses = {
  'loses a role': { path: 'user/revoke', reason: noPermission },
  // etcd ends the sessions of a deleted user.
  'is deleted': { path: 'user/delete', reason: new RegExp(`Your session has expired|${noPermission}`) },
};

dashboardSuite('a lost permission', {
  async start() {
    const cluster = await startCluster();
    const [endpoint = ''] = cluster.endpoints;
    await writeSampleUsers(endpoint);
    await post(endpoint, 'auth/enable', {});
    return cluster;
  },
  define(testPage) {
    let users = 0;
    for (const [viewName, view] of Object.entries(views)) {
      for (const [lossName, loss] of Object.entries(losses)) {
        testPage(`${viewName} shows no new value after the user ${lossName}`, async ({ page, open, endpoint }) => {
          const login = { name: 'root', password: samplePassword };
          const { token } = await post<{ token: string }>(endpoint, 'auth/authenticate', login);
          const asRoot = (path: string, request: object) => post(endpoint, path, request, token);
          const write = (value: string) => asRoot('kv/put', { key: btoa('/services/key'), value: btoa(value) });
          const [name, role] = [`user-${++users}`, 'service-reader'];
          await asRoot('auth/user/add', { name, password: samplePassword });
          await asRoot('auth/user/grant', { user: name, role });
          await write('permitted value');
          await open(view.path);
          await signIn(page, name);
          await page.getByText(view.ready).first().waitFor();
          await write(`watched by ${name}`);
          await page.getByText(`watched by ${name}`).first().waitFor();
          await asRoot(`auth/${loss.path}`, loss.path === 'user/revoke' ? { name, role } : { name });
          await write(`hidden from ${name}`);
          const shown = viewName === 'Live' ? page.locator('body') : page.locator('.value-pane, dialog');
          await shown.getByText(loss.reason).first().waitFor();
          const untrue = page.getByText(new RegExp(`hidden from ${name}|this value may be out of date`));
          assert.deepEqual(await untrue.allTextContents(), []);
        });
      }
    }
  },
});
