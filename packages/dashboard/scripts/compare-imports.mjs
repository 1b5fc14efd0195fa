// Imports each file of a folder with the command line and with the dashboard, and fails unless the results are equal:
// node packages/dashboard/scripts/compare-imports.mjs FOLDER [EXPECTED.json]
//
// EXPECTED.json has an object for each file name. `prefix` is the chosen prefix, and `leased` has keys that exist
// before, with a lease. `result` is a regular expression for the whole result, as this script prints it.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestCluster } from '@quorate/testing';
import { findChromium, launchChromium } from '../dist/testing/browser.js';
import { quorate } from '../dist/testing/processes.js';
import { post, put } from '../dist/testing/sample-content.js';

const [folder, expectedPath] = process.argv.slice(2);
assert.ok(folder, 'name a folder with files to import');
const expectations = expectedPath ? JSON.parse(readFileSync(expectedPath, 'utf8')) : undefined;
const browser = await launchChromium(findChromium() ?? assert.fail('no Chromium on PATH'));
const cluster = await startTestCluster();
const [endpoint] = cluster.endpoints;
const client = cluster.connect();
/** @type {(name: string, request: object) => Promise<{ ID: string, grantedTTL: string }>} */
const leaseCall = (name, request) => post(endpoint, `lease/${name}`, request);
const page = await browser.newPage();
const button = (name) => page.getByRole('button', { name, exact: true });

/** @returns {Promise<string>} both outputs */
function ctl(args, input = '') {
  return new Promise((resolve) => {
    execFile(quorate, ['ctl', `--endpoints=${endpoint}`, ...args], (_, stdout, stderr) =>
      resolve(stderr + stdout),
    ).stdin?.end(input);
  });
}

async function withCommandLine(path, prefix) {
  const output = await ctl(['import', path, `--prefix=${prefix}`]);
  return output.trim().replace(/ \(--kind=\w+\)$/, '');
}

async function withDashboard(path, prefix) {
  await button('Import…').click();
  await page.getByLabel('Put before each key').fill(prefix);
  await page.getByLabel('File').setInputFiles(path);
  const dialog = page.getByRole('dialog');
  await dialog.locator('.error, .import-preview').waitFor();
  const [error] = await dialog.locator('.error p').allTextContents();
  const warnings = await dialog.locator('.warning').allTextContents();
  const counts = (await dialog.locator('summary').allTextContents()).map((text) =>
    text.replaceAll(',', '').replace(/(\d+) .* (\w+)/, '$2: $1'),
  );
  await button(error ? 'Cancel' : 'Import').click();
  await dialog.waitFor({ state: 'detached' });
  return error ? `Error: ${error}` : [...warnings, counts.join(', ')].join('\n');
}

/** Returns the message of an import and the keys after it. Leases are numbered; lease 0 has existed before. */
async function resultOf(importFile, path, { prefix = '', leased = {} }) {
  await post(endpoint, 'kv/deleterange', { key: btoa('\0'), range_end: btoa('\0') });
  const leases = [(await leaseCall('grant', { TTL: 900 })).ID];
  for (const [key, value] of Object.entries(leased)) await put(endpoint, key, value, leases[0]);
  const parts = [await importFile(path, prefix)];
  for await (const { key, value, lease } of client.range({ prefix: '' })) {
    parts.push(`${key}=${JSON.stringify(value)}`);
    if (lease === 0n) continue;
    const ID = String(lease);
    if (!leases.includes(ID)) leases.push(ID);
    parts.push(`lease ${leases.indexOf(ID)} of ${(await leaseCall('timetolive', { ID })).grantedTTL} s`);
  }
  return parts.join('; ');
}

async function compare(name) {
  const expected =
    expectations === undefined ? { result: '.*' } : (expectations[name] ?? assert.fail('no expected result'));
  const result = await resultOf(withCommandLine, join(folder, name), expected);
  assert.equal(await resultOf(withDashboard, join(folder, name), expected), result);
  assert.match(result, new RegExp(`^(?:${expected.result})$`, 's'));
  if (result.startsWith('Error')) return result;
  const exported = await ctl(['export', '--leases', '--format=yaml']);
  assert.match(await ctl(['import', '--dry-run'], exported), /^created: 0, changed: 0,/, 'the export differs');
  return result;
}

try {
  await page.goto(`${endpoint}/dashboard/#/keys`);
  for (const name of readdirSync(folder).filter((one) => !one.startsWith('README'))) {
    try {
      console.log(`ok     ${name}: ${(await compare(name)).replace(/^(.{160}).+(.{40})$/s, '$1…$2')}`);
    } catch (error) {
      console.log(`FAILED ${name}: ${error}`);
      process.exitCode = 1;
    }
  }
} finally {
  await browser.close();
  await cluster.stop();
}
