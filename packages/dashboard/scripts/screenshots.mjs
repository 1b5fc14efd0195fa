// Makes pictures of the views with sample content. Without arguments it makes those of docs/dashboard.md; with a
// folder, all views in both themes and at two widths:
// node packages/dashboard/scripts/screenshots.mjs [FOLDER [NAME]…]
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { startTestCluster } from '@quorate/testing';
import { findChromium, launchChromium } from '../dist/testing/browser.js';
import { startDashboardCommand } from '../dist/testing/processes.js';
import { put, writeSampleKeys, writeSampleLeases, writeSampleUsers } from '../dist/testing/sample-content.js';

/** @typedef {import('playwright-core').Page} Page */

/** @param {Page} page @param {string} name */
const button = (page, name) => page.getByRole('button', { name, exact: true });

/** Fills the plots with made-up metrics, while the clock of the page runs faster. @param {Page} page */
async function measure(page, minutes = 60) {
  let text = await (await page.request.get(new URL('../metrics', page.url()).href)).text();
  const add = (/** @type {RegExp} */ pattern, /** @type {number} */ count) => {
    text = text.replace(pattern, (_, name, value) => `${name} ${Number(value) + Math.round(count)}`);
  };
  const bounds = [...Array.from({ length: 14 }, (_, i) => 0.001 * 2 ** i), '\\+Inf'];
  await page.route('**/metrics', (route) => route.fulfill({ body: text }));
  for (let minute = 0; minute < minutes; minute++) {
    const load = 3_000 + 1_500 * Math.sin(minute / 7) + 600 * Math.random();
    for (const [index, bound] of bounds.entries()) {
      const share = 1 - Math.exp(-(index + 1) * (1.6 + 0.5 * Math.cos(minute / 5) + 0.4 * Math.random()));
      add(new RegExp(`(etcd_disk_wal_fsync_duration_seconds_bucket{le="${bound}"}) (.*)`), load * share);
      add(new RegExp(`(etcd_disk_backend_commit_duration_seconds_bucket{le="${bound}"}) (.*)`), load * share ** 2);
    }
    add(/(grpc_server_handled_total{grpc_code="OK",grpc_method="Put".*}) (.*)/, load);
    add(/(grpc_server_handled_total{grpc_code="Unavailable",grpc_method="Put".*}) (.*)/, minute === 40 ? 50 : 0);
    const response = page.waitForResponse('**/metrics');
    await page.clock.fastForward(60_000);
    await response;
  }
}

/** @type {Record<string, { path: string, ready: string, act?: (page: Page, endpoint: string) => Promise<unknown> }>} */
const views = {
  keys: { path: 'keys?prefix=/services/&key=/services/web/10.0.0.3', ready: 'eu-west' },
  tree: { path: 'keys', ready: 'sessions' },
  yaml: { path: 'keys?prefix=/config/&key=/config/shop/settings.yaml', ready: 'recommendations' },
  kubernetes: { path: 'keys?key=/registry/configmaps/default/app', ready: 'ConfigMap' },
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
    path: 'live',
    ready: 'Watching',
    act: async (page, endpoint) => {
      for (let i = 1; i <= 8; i++) await put(endpoint, `/jobs/${i}`, `{"state":"done","attempts":${i}}`);
      await put(endpoint, '/sessions/new', 'user-241');
      await page.getByText('/sessions/new').waitFor();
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
  degraded: {
    path: 'cluster',
    ready: 'member-3',
    act: async (page, endpoint) => {
      await follower?.kill();
      await page.goto(`${endpoint}/dashboard/#/cluster`);
      await page.getByText('Unreachable').waitFor();
      await measure(page, 6);
    },
  },
};

const documented = ['keys', 'editor', 'degraded', 'search', 'history', 'live', 'cluster', 'leases', 'access'];
const docsFolder = fileURLToPath(new URL('../../../docs/images', import.meta.url));

const isForDocs = process.argv.length === 2;
const [folder = docsFolder, ...names] = isForDocs ? [docsFolder, ...documented] : process.argv.slice(2);
const executable = findChromium() ?? assert.fail('no Chromium on PATH');
mkdirSync(folder, { recursive: true });
const cluster = await startTestCluster({ members: 3, flags: { 'election-timeout': 2_000 } });
const { endpoint } = await cluster.leader();
const follower = cluster.members.findLast((member) => member.endpoint !== endpoint);
await writeSampleKeys(endpoint);
await writeSampleLeases(endpoint);
await writeSampleUsers(endpoint);
const server = await startDashboardCommand(cluster.endpoints);
const browser = await launchChromium(executable);
const sizes = isForDocs
  ? [{ width: 1200, height: 780 }]
  : [
      { width: 1440, height: 900 },
      { width: 360, height: 740 },
    ];
for (const colorScheme of /** @type {const} */ (['light', 'dark'])) {
  if (isForDocs && colorScheme === 'dark') continue;
  for (const viewport of sizes) {
    const context = await browser.newContext({ colorScheme, viewport });
    for (const [name, { path, ready, act }] of Object.entries(views)) {
      if (names.length > 0 && !names.includes(name)) continue;
      const page = await context.newPage();
      await page.clock.install();
      await page.goto(`${server.url}dashboard/#/${path}`);
      await page.getByText(ready).first().waitFor();
      await act?.(page, endpoint);
      await page.getByText('Loading…').first().waitFor({ state: 'detached' });
      const file = isForDocs ? `dashboard-${name}.png` : `${name}-${colorScheme}-${viewport.width}.png`;
      await page.screenshot({ path: join(folder, file) });
      await page.close();
      if (name === 'degraded') await follower?.start();
    }
    await context.close();
  }
}
await browser.close();
await server.stop();
await cluster.stop();
