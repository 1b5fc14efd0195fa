// Runs the manual's code for several workers in pm2's cluster mode. Only the ports are replaced, with free ports.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@quorate/client';
import { reusablePorts, waitUntil } from '@quorate/testing/network';
import { addPrograms, run } from '../package/commands.ts';
import { embeddingCode } from './embedding-code.ts';
import { tool } from './tools.ts';

/** @param report the keys that the workers have written, with their times */
async function checkWrites(report: string, urls: string[]) {
  const writes = [...report.matchAll(/(\S+) (\d+)\n/g)];
  const client = connect(urls);
  const entries = await client
    .range({ prefix: 'writes/' })
    .toArray()
    .finally(() => client.close());
  const keys = new Set(entries.map(({ key }) => key));
  assert.deepEqual(
    writes.filter(([, key = '']) => !keys.has(key)),
    [],
    'writes are lost',
  );
  const times = writes.map(([, , time]) => Number(time));
  const pauseMs = Math.max(...times.map((time, i) => time - (times[i - 1] ?? time)));
  console.log(`pm2: ten reloads beside ${writes.length} writes; the longest pause was ${pauseMs} ms`);
  assert.ok(writes.length > 100 && pauseMs < 15_000, 'an outage has lasted');
}

export async function checkPm2(project: string) {
  const ports = await reusablePorts(3);
  const code = embeddingCode('With several workers').replace(/:238(\d)/g, (_, digit) => `:${ports[digit - 1]}`);
  writeFileSync(join(addPrograms(project), 'database.mjs'), `${code}export { member };\n`);
  const program = await tool('pm2@7', 'bin/pm2');
  // The daemon belongs to this project, and does not look for updates.
  const variables = { PM2_HOME: join(project, '.pm2'), PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' };
  const pm2 = (...args: string[]) => run(project, [process.execPath, program, ...args], variables);
  const file = join(project, 'starts.txt');
  const starts = () => [...readFileSync(file, 'utf8').matchAll(/(\d+) (.+)\n/g)];
  /** Runs a command, and returns the counts that the workers report. */
  const countsAfter = async (...args: string[]) => {
    writeFileSync(file, '');
    await pm2(...args);
    await waitUntil('three workers', 120_000, () => starts().length >= 3, 200);
    assert.equal(new Set(starts().map(([, , url]) => url)).size, 3, 'members share a port');
    return starts().map(([, count]) => Number(count));
  };
  try {
    assert.deepEqual((await countsAfter('start', 'pm2-worker.mjs', '-i', '3')).sort(), [1, 2, 3]);
    assert.ok(Math.min(...(await countsAfter('restart', 'pm2-worker'))) > 3, 'the restart has lost the count');
    writeFileSync(join(project, 'writes.txt'), '');
    for (let reloads = 0; reloads < 10; reloads++) await countsAfter('reload', 'pm2-worker');
    await checkWrites(
      readFileSync(join(project, 'writes.txt'), 'utf8'),
      starts().map(([, , url = '']) => url),
    );
  } finally {
    await pm2('kill');
  }
}
