import assert from 'node:assert/strict';
import { connect } from '@quorate/client';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { etcd } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertManyTabsFollow } from '../../testing/many-tabs.ts';
import { assertAccessible } from '../../testing/page-checks.ts';
import { quorate, startDashboardCommand, startProcessCluster } from '../../testing/processes.ts';

/** Starts a member that demands a client certificate, and `quorate dashboard` with the certificate of `root`. */
async function start() {
  const authority = new Authority();
  const files = new CertificateFolder();
  const caFile = files.write(authority.certificate);
  const { certFile, keyFile } = authority.issueFiles(files, { commonName: 'root' });
  const certificates = { 'cert-file': certFile, 'key-file': keyFile, 'trusted-ca-file': caFile };
  const flags = { ...certificates, 'auto-tls': false, 'client-cert-auth': true };
  const cluster = await startProcessCluster({ command: etcd ?? quorate, isSecure: true, flags });
  const tls = { ca: authority.certificate, ...authority.issue({ commonName: 'root' }) };
  const client = connect([...cluster.endpoints], { tls });
  await client.auth.addUser('root', 'secret');
  await client.auth.addRole('root');
  await client.auth.grantRole('root', 'root');
  await client.auth.enable();
  const commandFlags = [`--cacert=${caFile}`, `--cert=${certFile}`, `--key=${keyFile}`];
  const command = await startDashboardCommand(cluster.endpoints, commandFlags);
  const stop = async () => {
    await client.close();
    await command.stop();
    await cluster.stop();
    files.remove();
  };
  return { ...cluster, client, command, stop };
}

dashboardSuite('the secret link of a command with a certificate', {
  start,
  define(testPage) {
    testPage('each view tells a visitor without the right secret what to do', async ({ page, cluster }) => {
      const views = ['keys', 'keys?key=a', 'live', 'cluster', 'load', 'leases', 'access'];
      for (const address of [...views.map((view) => `#/${view}`), '?secret=outdated']) {
        await page.goto('about:blank');
        await page.goto(`${cluster.command.url}dashboard/${address}`);
        await page.getByRole('heading', { name: 'Open the secret link' }).waitFor();
        assert.equal(await page.getByRole('dialog').count(), 0, address);
      }
      await assertAccessible(page);
      await page.goto(await cluster.command.secretLink());
      await page.getByText('root (certificate)').waitFor();
    });

    testPage('twelve tabs with the link follow a key', async ({ page, cluster: { client, command } }) =>
      assertManyTabsFollow(page.context(), await command.secretLink(), (key, value) => client.put(key, value)),
    );
  },
});
