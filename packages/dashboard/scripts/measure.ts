// Measures how fast the page loads, and how it does with many keys:
// node packages/dashboard/scripts/measure.ts [KEYS]
import assert from 'node:assert/strict';
import type { TestCluster } from '@quorate/testing';
import { startTestCluster } from '@quorate/testing';
import type { Page } from 'playwright-core';
import { findChromium, launchChromium } from '../src/testing/browser.ts';

const keyCount = Number(process.argv[2] ?? 1_000_000);
const keysPerFolder = 1_000;
const writers = 500;
const mebibyte = 1_048_576;
const rounds = 5;

const executable = findChromium() ?? assert.fail('no Chromium on PATH');

const median = (values: readonly number[]) =>
  [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;

const print = (label: string, value: number, unit: string) =>
  console.log(`${label.padEnd(48)} ${value.toFixed(value < 10 ? 1 : 0)} ${unit}`);

/** Writes keys in folders, half of them below one more level. */
async function writeKeys(cluster: TestCluster) {
  const client = cluster.connect();
  const value = 'x'.repeat(200);
  let next = 0;
  const write = async () => {
    while (next < keyCount) {
      const index = next++;
      const folder = Math.floor(index / keysPerFolder);
      const parent = folder % 2 === 0 ? 'services' : `registry/kind-${folder % 50}`;
      await client.put(`/${parent}/${folder}/${index}`, value);
    }
  };
  await Promise.all(Array.from({ length: writers }, write));
}

/** What the browser has measured since the page was opened. */
const loadFigures = (page: Page) =>
  page.evaluate(async () => {
    const entries: (type: string) => Promise<readonly PerformanceEntry[]> = (type) =>
      new Promise((resolve) => {
        const observer = new PerformanceObserver((list) => resolve(list.getEntries()));
        observer.observe({ type, buffered: true });
        setTimeout(() => resolve([]), 500);
      });
    const resources = [
      ...performance.getEntriesByType('navigation'),
      ...performance.getEntriesByType('resource').filter(({ name }) => name.includes('/dashboard/')),
    ] as PerformanceResourceTiming[];
    const shifts = (await entries('layout-shift')) as readonly (PerformanceEntry & { value: number })[];
    return {
      firstPaintMs: performance.getEntriesByName('first-contentful-paint')[0]?.startTime ?? Number.NaN,
      largestPaintMs: (await entries('largest-contentful-paint')).at(-1)?.startTime ?? Number.NaN,
      blockedMs: (await entries('longtask')).reduce((sum, { duration }) => sum + duration - 50, 0),
      shift: shifts.reduce((sum, { value }) => sum + value, 0),
      transferred: resources.reduce((sum, { transferSize }) => sum + transferSize, 0),
      requests: resources.length,
    };
  });

async function memoryOf(page: Page) {
  const session = await page.context().newCDPSession(page);
  await session.send('HeapProfiler.collectGarbage');
  const { usedSize } = await session.send('Runtime.getHeapUsage');
  return usedSize / mebibyte;
}

const cluster = await startTestCluster({ flags: { 'quota-backend-bytes': '8589934592' } });
const browser = await launchChromium(executable);
await writeKeys(cluster);
console.log(`${keyCount.toLocaleString('en')} keys, medians of ${rounds} new browser windows`);

const figures: Record<string, number[]> = {};
function add(name: string, value: number) {
  const values = figures[name] ?? [];
  figures[name] = [...values, value];
}
for (let round = 0; round < rounds; round++) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 } });
  const page = await context.newPage();
  const item = (name: RegExp) => page.getByRole('treeitem', { name }).first();
  let startMs = performance.now();
  await page.goto(`${cluster.endpoints[0]}/dashboard/`);
  await item(/^\/services\//).waitFor();
  add('first view, ms', performance.now() - startMs);
  const { firstPaintMs, largestPaintMs, blockedMs, shift, transferred, requests } = await loadFigures(page);
  add('first contentful paint, ms', firstPaintMs);
  add('largest contentful paint, ms', largestPaintMs);
  add('total blocking time, ms', blockedMs);
  add('cumulative layout shift', shift);
  add('transferred, KiB', transferred / 1_024);
  add('requests for files', requests);
  startMs = performance.now();
  await item(/^\/services\//).click();
  await item(/^0\//).waitFor();
  add('a folder with half of all keys opens, ms', performance.now() - startMs);
  await item(/^Show more/).waitFor();
  add('its first 100 folders are counted, ms', performance.now() - startMs);
  startMs = performance.now();
  await item(/^0\//).click();
  await item(/^0(?: |$)/).waitFor();
  add('a folder with 1,000 keys opens, ms', performance.now() - startMs);
  startMs = performance.now();
  await page.getByRole('searchbox', { name: 'Find' }).fill(`/${keyCount - 1}`);
  await page.getByText(/^Found in 1 of/).waitFor({ timeout: 120_000 });
  add('a search in all names, ms', performance.now() - startMs);
  add('memory of the page, MiB', await memoryOf(page));
  await context.close();
}
for (const [name, values] of Object.entries(figures)) {
  const [label = '', unit = ''] = name.split(', ');
  print(label, median(values), unit);
}
await browser.close();
await cluster.stop();
