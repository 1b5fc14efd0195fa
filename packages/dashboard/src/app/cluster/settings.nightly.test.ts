import assert from 'node:assert/strict';
import { spawnServer } from '@quorate/harness';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { quorate, startProcessCluster } from '../../testing/processes.ts';

dashboardSuite('members with differing settings', {
  start: () => startProcessCluster({ command: quorate, members: 3 }),
  define(testPage) {
    testPage(
      'the page shows the release of each member, and names a difference',
      async ({ page, open, cluster, endpoint }) => {
        await cluster.members[2]?.kill();
        const options = cluster.prepared[2] ?? assert.fail();
        const server = spawnServer({ ...options, extraArgs: [...(options.extraArgs ?? []), '--max-txn-ops=64'] });
        try {
          // The page of a member cannot call the other members.
          for (const show of [() => open('cluster'), () => page.goto(`${endpoint}/dashboard/#/cluster`)]) {
            await show();
            await page
              .getByText(/The members differ in --max-txn-ops: 128 at .*; 64 at .* A long transaction/)
              .waitFor();
            await page
              .getByRole('list', { name: 'Members' })
              .getByText(/^Quorate \d/)
              .nth(2)
              .waitFor();
          }
        } finally {
          await server.kill();
        }
      },
    );
  },
});
