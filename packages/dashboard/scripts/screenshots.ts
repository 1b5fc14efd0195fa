// Makes pictures of the views with sample content. Without arguments it makes those of docs/dashboard.md; with a
// folder, all views in both themes and at two widths:
// node packages/dashboard/scripts/screenshots.ts [FOLDER [NAME]…]
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { startTestCluster } from '@quorate/testing';
import type { Page } from 'playwright-core';
import { findChromium, launchChromium } from '../src/testing/browser.ts';
import { put, writeSampleKeys, writeSampleLeases, writeSampleUsers } from '../src/testing/sample-content.ts';
import { startSampleLoad } from '../src/testing/sample-load.ts';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

/** Waits until the plots cover a minute. */
const measure = (page: Page) =>
  page
    .getByText(/ min \d+ s ago/)
    .first()
    .waitFor({ timeout: 90_000 });

const views: Record<
  string,
  { path: string; ready: string; killed?: number; act?: (page: Page, endpoint: string) => Promise<unknown> }
> = {
  keys: { path: 'keys?prefix=/services/&key=/services/web/10.0.0.3', ready: 'eu-west' },
  tree: { path: 'keys', ready: 'sessions' },
  yaml: { path: 'keys?prefix=/config/&key=/config/shop/settings.yaml', ready: 'recommendations' },
  kubernetes: { path: 'keys?key=/registry/configmaps/default/app', ready: 'API version' },
  bytes: { path: 'keys?key=/files/logo.bin', ready: '00000010' },
  history: {
    path: 'keys?prefix=/config/&key=/config/shop/settings.yaml&show=history',
    ready: 'Created',
    act: (page) =>
      page
        .getByRole('button', { name: /^Changed/ })
        .nth(1)
        .click(),
  },
  review: {
    path: 'keys?prefix=/config/&key=/config/shop/banner',
    ready: 'Summer',
    act: async (page) => {
      await button(page, 'Edit').click();
      await page.getByRole('textbox', { name: 'Value' }).fill('Winter sale: 30 % off until Monday');
      await button(page, 'Review the change').click();
    },
  },
  editor: {
    path: 'keys?prefix=/config/&key=/config/shop/settings.yaml',
    ready: 'recommendations',
    act: async (page) => {
      await button(page, 'Edit').click();
      await page.getByRole('textbox', { name: 'Value' }).press('Control+End');
      await page.keyboard.type('regions: ["eu-west", "us-east"');
      await page.getByText('This is not valid YAML').waitFor();
    },
  },
  search: {
    path: 'keys',
    ready: 'sessions',
    act: async (page) => {
      await page.getByRole('searchbox', { name: 'Find' }).fill('eu-west');
      await page.getByLabel('Search the values too').check();
      await page.getByText(/^Found in [1-9]/).waitFor();
    },
  },
  create: { path: 'keys', ready: 'sessions', act: (page) => button(page, 'Create…').click() },
  live: {
    path: 'live?prefix=/jobs/',
    ready: 'Watching',
    act: async (page, endpoint) => {
      for (let i = 1; i <= 8; i++) await put(endpoint, `/jobs/${i}`, `{"state":"done","attempts":${i}}`);
      await put(endpoint, '/jobs/next', '9');
      await page.getByText('/jobs/next').waitFor();
    },
  },
  cluster: { path: 'cluster', ready: 'member-3', act: (page) => measure(page) },
  remove: { path: 'cluster', ready: 'member-3', act: (page) => button(page, 'Remove member-3').click() },
  leases: { path: 'leases', ready: '/locks/backup' },
  access: {
    path: 'access',
    ready: 'config-editor',
    act: (page) => page.getByRole('textbox', { name: 'Key' }).fill('/config/shop/banner'),
  },
  load: { path: 'load', ready: 'The busiest client', act: (page) => measure(page) },
  degraded: { path: 'cluster', ready: 'Unreachable', killed: 1 },
  'degraded-keys': { path: 'keys', ready: 'is down', killed: 1 },
  'no-quorum': { path: 'keys?key=/config/shop/settings.yaml', ready: 'majority is lost', killed: 2 },
  'no-quorum-cluster': {
    path: 'cluster',
    ready: 'majority is lost',
    killed: 2,
    act: (page) => page.getByText('Further steps').click(),
  },
  'no-quorum-leases': { path: 'leases', ready: 'majority is lost', killed: 2 },
};

const documented = [
  'keys',
  'editor',
  'degraded',
  'no-quorum',
  'load',
  'search',
  'history',
  'live',
  'cluster',
  'leases',
  'access',
];
const docsFolder = fileURLToPath(new URL('../../../docs/images', import.meta.url));

const isForDocs = process.argv.length === 2;
const [folder = docsFolder, ...names] = isForDocs ? [docsFolder, ...documented] : process.argv.slice(2);
const executable = findChromium() ?? assert.fail('no Chromium on PATH');
mkdirSync(folder, { recursive: true });
const cluster = await startTestCluster({ members: 3, flags: { 'election-timeout': 2_000 } });
const { endpoint } = await cluster.leader();
const followers = cluster.members.filter((member) => member.endpoint !== endpoint);
await writeSampleKeys(endpoint);
await writeSampleLeases(endpoint);
await writeSampleUsers(endpoint);
const stopLoad = await startSampleLoad(cluster.endpoints, false);
const browser = await launchChromium(executable);
const sizes = isForDocs
  ? [{ width: 1200, height: 780 }]
  : [
      { width: 1440, height: 900 },
      { width: 360, height: 740 },
    ];
for (const colorScheme of ['light', 'dark'] as const) {
  if (isForDocs && colorScheme === 'dark') continue;
  for (const viewport of sizes) {
    const context = await browser.newContext({ colorScheme, viewport });
    for (const [name, { path, ready, killed = 0, act }] of Object.entries(views)) {
      if (names.length > 0 && !names.includes(name)) continue;
      const page = await context.newPage();
      for (const member of followers.slice(0, killed)) await member.kill();
      await page.goto(`${endpoint}/dashboard/#/${path}`);
      await page.getByText(ready).filter({ visible: true }).first().waitFor();
      await act?.(page, endpoint);
      await page.getByText('Loading…').first().waitFor({ state: 'detached' });
      const file = isForDocs ? `dashboard-${name}.png` : `${name}-${colorScheme}-${viewport.width}.png`;
      await page.screenshot({ path: join(folder, file) });
      await page.close();
      await Promise.all(followers.slice(0, killed).map((member) => member.start()));
    }
    await context.close();
  }
}
await browser.close();
await stopLoad();
await cluster.stop();
