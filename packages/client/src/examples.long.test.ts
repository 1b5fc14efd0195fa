import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { scratchDir } from '@quorate/harness';
import { startTestCluster } from '@quorate/testing';

const run = promisify(execFile);
const folder = fileURLToPath(new URL('../examples/', import.meta.url));

/** What the examples print. */
const outputs: Readonly<Record<string, readonly string[]>> = {
  configuration: ['limit at the start: 10', 'config/limit has changed from 10 to 20', 'limit now: 20'],
  'service-discovery': ['instances: 10.0.0.1:25, 10.0.0.2:25', 'instances: 10.0.0.2:25'],
  lock: ['first: written', 'second: written', 'free now: true'],
  election: ['the first process is sure that it leads: true', 'leader: first', 'leader: second'],
  'typed-values': [
    "ann { name: 'Ann', admin: true }",
    "bob { name: 'Bob' }",
    'the value does not fit the schema: name: must be text',
  ],
  transaction: ['ann 40', 'bob 60'],
  backup: ['saved, bytes missing: 0'],
};

for (const [name, expected] of Object.entries(outputs)) {
  test(`the example ${name} prints what it says`, { timeout: 60_000 }, async (t) => {
    const cluster = await startTestCluster();
    const target = scratchDir('example');
    t.after(() => cluster.stop());
    const file = join(target, 'backup.db');
    const args = [join(folder, `${name}.mjs`), cluster.endpoints[0] as string, file];
    const { stdout, stderr } = await run(process.execPath, args, {
      env: { ...process.env, NO_COLOR: '1', FORCE_COLOR: '0' },
    });
    const lines = stdout.trimEnd().split('\n');
    // Two of the examples run processes side by side, whose lines may change places.
    assert.deepEqual(lines.toSorted(), expected.toSorted(), stderr);
    if (name === 'backup') assert.ok(statSync(file).size > 10_000);
  });
}
