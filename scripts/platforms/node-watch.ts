// Runs a job with the manual's code for hot reload under `node --watch`, and saves its file.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child } from '@quorate/harness';
import { embeddingCode } from './embedding-code.ts';

/** The job would wait for the TTL if the stopped process had kept its lease. */
const ttlSeconds = 60;

export async function checkNodeWatch(project: string) {
  const save = (version: number) => {
    const job = `(await getClient()).lead('job', () => console.log('leads ${version}'), { ttlSeconds: ${ttlSeconds} });`;
    writeFileSync(join(project, 'app.mjs'), `${embeddingCode('With hot reload')}${job}\n`);
  };
  save(0);
  const watcher = new Child(process.execPath, ['--watch', 'app.mjs'], { cwd: project });
  try {
    await watcher.waitForLog(/leads 0/);
    for (const version of [1, 2, 3]) {
      const startMs = performance.now();
      save(version);
      await watcher.waitForLog(new RegExp(`leads ${version}`));
      assert.ok(performance.now() - startMs < ttlSeconds * 500, 'the job has waited for the old lease');
    }
  } finally {
    await watcher.stop();
  }
}
