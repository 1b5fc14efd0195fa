import { CleanupStack } from '@quorate/base';
import { connect } from '@quorate/client';
import { findChromium, launchChromium } from '@quorate/dashboard/browser';
import { startDashboardCommand } from '@quorate/dashboard/processes';
import { removeScratchDir, type ServerKind, scratchDir, serverProgram } from '@quorate/harness';
import type { Browser, BrowserContextOptions } from 'playwright-core';
import type { Report } from '../support/report.ts';
import { CertificateAuthority, type LeafFiles } from '../tls/certificates.ts';
import { certificateArgs } from '../tls/client-parts.ts';
import { launchSecure } from '../tls/secure-server.ts';

interface Setting {
  readonly browser: Browser;
  readonly folder: string;
  readonly authority: CertificateAuthority;
  readonly client: LeafFiles;
}

/** Creates a key in the page and reads it again. */
async function useDashboard({ browser }: Setting, url: string, options: BrowserContextOptions): Promise<void> {
  const context = await browser.newContext(options);
  try {
    const page = await context.newPage();
    await page.goto(url);
    await page.getByRole('button', { name: 'Create a key' }).click();
    await page.getByLabel('Key', { exact: true }).fill('/with/certificate');
    await page.getByRole('textbox', { name: 'Value' }).fill('allowed');
    await page.getByRole('button', { name: 'Create', exact: true }).click();
    await page.getByRole('region', { name: 'Value as text' }).getByText('allowed').waitFor();
  } finally {
    await context.close();
  }
}

/** A visitor without the secret link gets only the advice to open that link. */
async function expectNoAccess({ browser }: Setting, url: string): Promise<void> {
  await using visitor = await browser.newPage();
  await visitor.goto(`${url}dashboard/`);
  await visitor.getByRole('heading', { name: 'Open the secret link' }).waitFor();
}

async function startServer(kind: ServerKind, { folder, authority }: Setting) {
  const server = await authority.issue(`server-${kind}`);
  const flags = [...certificateArgs(server), '--client-cert-auth', `--trusted-ca-file=${authority.file}`];
  return launchSecure(kind, folder, flags);
}

/** A member asks the browser itself for a certificate. */
async function checkMember(setting: Setting): Promise<void> {
  const server = await startServer('quorate', setting);
  try {
    const origin = `https://${server.endpoint}`;
    const { cert: certPath, key: keyPath } = setting.client;
    const own = { ignoreHTTPSErrors: true, clientCertificates: [{ origin, certPath, keyPath }] };
    await useDashboard(setting, `${origin}/dashboard/`, own);
    const refused = await useDashboard(setting, `${origin}/dashboard/`, { ignoreHTTPSErrors: true }).then(
      () => false,
      () => true,
    );
    if (!refused) throw new Error('a browser without a certificate was accepted');
  } finally {
    await server.stop();
  }
}

/**
 * `quorate dashboard` has the certificate, and the browser needs none. With a certificate, an endpoint without a scheme
 * means TLS.
 */
async function checkCommand(kind: ServerKind, setting: Setting): Promise<void> {
  const server = await startServer(kind, setting);
  const { cert, key } = setting.client;
  const command = await startDashboardCommand(
    [server.endpoint],
    [`--cacert=${setting.authority.file}`, `--cert=${cert}`, `--key=${key}`],
  );
  try {
    await useDashboard(setting, await command.secretLink(), {});
    await expectNoAccess(setting, command.url);
  } finally {
    await command.stop();
    await server.stop();
  }
}

/** An administrator without a password uses the page of a cluster with users, and a visitor of the command cannot. */
async function checkUser(kind: ServerKind, setting: Setting, cleanup: CleanupStack): Promise<void> {
  const { authority, browser } = setting;
  const { cert, key } = await authority.issue(`root-${kind}`, { commonName: 'root', usages: ['client'] });
  const server = cleanup.add(await startServer(kind, setting), async (one) => void (await one.stop()));
  const origin = `https://${server.endpoint}`;
  const client = cleanup.add(connect(origin, { tls: { ca: authority.file, cert, key } }));
  await client.auth.addUser('root');
  await client.auth.addRole('root');
  await client.auth.grantRole('root', 'root');
  await client.auth.enable();
  const flags = [`--cacert=${authority.file}`, `--cert=${cert}`, `--key=${key}`];
  const command = cleanup.add(await startDashboardCommand([origin], flags), (one) => one.stop());
  const own = { ignoreHTTPSErrors: true, clientCertificates: [{ origin, certPath: cert, keyPath: key }] };
  const links = [await command.secretLink(), ...(kind === 'quorate' ? [`${origin}/dashboard/`] : [])];
  for (const link of links) {
    await client.delete('/with/certificate');
    await useDashboard(setting, link, own);
    const page = await cleanup.add(await browser.newContext(own)).newPage();
    await page.goto(`${link}#/access`);
    await page.reload();
    await page.getByText('root (certificate)').waitFor();
    if (page.url().includes('secret')) throw new Error('the address still has the secret');
    await page.getByRole('link', { name: 'Keys' }).click();
    await page.goto(`${page.url()}?key=/with/certificate`);
    await page.getByRole('region', { name: 'Value as text' }).getByText('allowed').waitFor();
    await client.put('/with/certificate', 'watched');
    await page.getByRole('region', { name: 'Value as text' }).getByText('watched').waitFor();
    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.getByRole('heading', { name: 'Findings of the doctor' }).waitFor();
  }
  await expectNoAccess(setting, command.url);
}

export async function runCertificatesPart(report: Report): Promise<void> {
  const executable = findChromium();
  if (executable === undefined) {
    report.missing('dashboard with client certificates', 'no Chromium on PATH');
    return;
  }
  const browser = await launchChromium(executable);
  const folder = scratchDir('dashboard');
  const authority = await CertificateAuthority.create(folder, 'authority');
  const setting = { browser, folder, authority, client: await authority.issue('client', { usages: ['client'] }) };
  await report.check('dashboard of a member with a client certificate', () => checkMember(setting));
  for (const kind of ['quorate', 'etcd37', 'etcd34'] as const) {
    const name = `quorate dashboard with a client certificate for ${kind}`;
    if (report.lacks(name, serverProgram(kind))) continue;
    await report.check(name, () => checkCommand(kind, setting));
    const cleanup = new CleanupStack();
    await report.check(`dashboard as the user of a certificate for ${kind}`, () => checkUser(kind, setting, cleanup));
    await cleanup.close();
  }
  await browser.close();
  removeScratchDir(folder);
}
