// Runs the manual's code for several workers in pm2's cluster mode. Only the ports are replaced, with free ports.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { reusablePorts, waitUntil } from '@quorate/testing/network';
import { addPrograms, run } from '../package/commands.mjs';
import { embeddingCode } from './embedding-code.mjs';
import { tool } from './tools.mjs';

/** @param {string} project */
export async function checkPm2(project) {
  const ports = await reusablePorts(3);
  const code = embeddingCode('With several workers').replace(/:238(\d)/g, (_, digit) => `:${ports[digit - 1]}`);
  writeFileSync(join(addPrograms(project), 'database.mjs'), `${code}export { member };\n`);
  const program = await tool('pm2@7', 'bin/pm2');
  // The daemon belongs to this project, and does not look for updates.
  const variables = { PM2_HOME: join(project, '.pm2'), PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' };
  const pm2 = (/** @type {string[]} */ ...args) => run(project, [process.execPath, program, ...args], variables);
  const file = join(project, 'starts.txt');
  const starts = () => [...readFileSync(file, 'utf8').matchAll(/(\d+) (.+)\n/g)];
  /** Runs a command, and returns the counts that the workers report. @param {string[]} args */
  const countsAfter = async (...args) => {
    writeFileSync(file, '');
    await pm2(...args);
    await waitUntil('three workers', 120_000, () => starts().length >= 3, 200);
    assert.equal(new Set(starts().map(([, , url]) => url)).size, 3, 'members share a port');
    return starts().map(([, count]) => Number(count));
  };
  try {
    assert.deepEqual((await countsAfter('start', 'pm2-worker.mjs', '-i', '3')).sort(), [1, 2, 3]);
    assert.ok(Math.min(...(await countsAfter('restart', 'pm2-worker'))) > 3, 'the restart has lost the count');
  } finally {
    await pm2('kill');
  }
}
