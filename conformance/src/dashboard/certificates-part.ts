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
    await useDashboard(setting, `${command.url}dashboard/`, {});
  } finally {
    await command.stop();
    await server.stop();
  }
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
    if (!report.lacks(name, serverProgram(kind))) await report.check(name, () => checkCommand(kind, setting));
  }
  await browser.close();
  removeScratchDir(folder);
}
