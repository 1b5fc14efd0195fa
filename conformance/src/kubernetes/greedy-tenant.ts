// Three tenants of a real kube-apiserver cause load, and the dashboard of the member must point to the greedy one.
import assert from 'node:assert/strict';
import { findChromium, launchChromium } from '@quorate/dashboard/browser';
import { sleep } from '@quorate/harness';
import type { Page } from 'playwright-core';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { startApiServer } from './api-server.ts';

/** The size of the ConfigMaps that each namespace creates. */
const tenants = { blog: 100, shop: 1_000, greedy: 100_000 };
const pauseMs = 200;

async function checkLoad(page: Page): Promise<void> {
  const rows = (table: string) => page.getByRole('region', { name: table }).locator('tbody tr');
  await page.getByText(/^The busiest client is 127\.0\.0\.1:\d+\. It causes (9\d|100)\s% of the bytes/).waitFor();
  await rows('Clients').first().getByText('grpc-go').waitFor();
  await page.getByRole('region', { name: 'Prefixes' }).getByRole('button', { name: 'Written' }).click();
  await rows('Prefixes').nth(2).getByText('/registry/configmaps/greedy/').waitFor();
  console.log(await page.getByText('The busiest client').textContent());
  console.log((await rows('Prefixes').nth(2).innerText()).replace(/\s+/g, ' '));
}

/** Follows the link of the greedy prefix to an object that kube-apiserver has encoded. */
async function checkObject(page: Page): Promise<void> {
  await page.getByRole('link', { name: '/registry/configmaps/greedy/' }).click();
  await page.getByRole('treeitem', { name: /^object-0/ }).click();
  const value = page.getByRole('region', { name: 'Value', exact: true });
  await value.getByText('ConfigMap', { exact: true }).waitFor();
  assert.match((await value.textContent()) ?? '', /uid.*creationTimestamp\W+20\d\d-.*labels.*tenant.*managedFields/s);
}

export async function checkGreedyTenant(site: DeploySite): Promise<void> {
  const executable = findChromium() ?? assert.fail('no Chromium on PATH');
  await site.makeCertificates();
  const url = `http://${(await site.startSingle()).endpoint}`;
  const { api } = await startApiServer(site, url);
  const browser = await launchChromium(executable);
  let isStopped = false;
  const writers = Object.entries(tenants).map(async ([tenant, bytes]) => {
    await api.call('/api/v1/namespaces', { metadata: { name: tenant } });
    for (let i = 0; !isStopped; i++, await sleep(pauseMs)) {
      const object = { metadata: { name: `object-${i}`, labels: { tenant } }, data: { text: 'x'.repeat(bytes) } };
      await api.call(`/api/v1/namespaces/${tenant}/configmaps`, object);
    }
  });
  const look = async () => {
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    await page.goto(`${url}/dashboard/#/load`);
    await checkLoad(page);
    await checkObject(page);
    isStopped = true;
  };
  try {
    await Promise.all([...writers, look()]);
  } finally {
    isStopped = true;
    await browser.close();
  }
}
