import assert from 'node:assert/strict';
import { waitUntil } from '@quorate/testing/network';
import { etcd } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { quorate, startDashboardCommand, startProcessCluster } from '../../testing/processes.ts';

dashboardSuite('TLS', {
  start: () => startProcessCluster({ command: etcd ?? quorate, isSecure: true }),
  define(testPage) {
    testPage('the command shows and logs the cause of a failed handshake', async ({ page, endpoint }) => {
      const command = await startDashboardCommand([endpoint]);
      try {
        const cause = /the TLS handshake failed: .*certificate.*--cacert/;
        for (const view of ['keys', 'live', 'cluster']) {
          await page.goto(`${command.url}dashboard/#/${view}`);
          await page.getByRole('complementary', { name: 'Outage' }).getByText(cause).waitFor();
        }
        await waitUntil('the log line', 20_000, () => cause.test(command.log()));
        assert.equal(command.log().match(/handshake/g)?.length, 1);
      } finally {
        await command.stop();
      }
    });

    testPage(
      'keys are written and watched over an encrypted connection',
      async ({ page, endpoint, front }) => {
        await page.goto(etcd === undefined ? `${endpoint}/` : front.url);
        await page.getByRole('button', { name: 'Create a key' }).click();
        await page.getByLabel('Key', { exact: true }).fill('/secure');
        await page.getByRole('textbox', { name: 'Value' }).fill('encrypted');
        await page.getByRole('button', { name: 'Create', exact: true }).click();
        await page.getByRole('region', { name: 'Value as text' }).getByText('encrypted').waitFor();
        await page.getByRole('button', { name: 'History' }).click();
        await page.getByRole('button', { name: /^Created/ }).waitFor();
      },
      { ignoreHTTPSErrors: true },
    );
  },
});
