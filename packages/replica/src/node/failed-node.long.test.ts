import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Child, freePort, scratchDir } from '@quorate/harness';

const runProgram = (code: string) => new Child(process.execPath, ['--input-type=module', '--eval', code]);
const urlOf = (path: string) => JSON.stringify(import.meta.resolve(path));

test('a node that loses its directory ends a program without onFatal', { timeout: 60_000 }, async () => {
  const options = { id: 1, peers: { 1: `127.0.0.1:${await freePort()}` }, dataDir: scratchDir('lost') };
  const program = runProgram(`
    import { rmSync } from 'node:fs';
    import { startReplica } from ${urlOf('./start-replica.ts')};
    const options = ${JSON.stringify(options)};
    const node = await startReplica({ ...options, machine: { apply() {}, snapshot: () => 0, restore() {} } });
    await node.propose(1);
    rmSync(options.dataDir, { recursive: true });
    setInterval(() => {}, 1000);`);
  assert.equal(await program.exited, 1);
  assert.match(program.stderr, /replica\/storage/);
});

test('a program continues if nobody reads the problems of its node', async () => {
  const program = runProgram(`
    import { loggersOf } from ${urlOf('./loggers.ts')};
    await new Promise((resolve) => process.stdin.once('data', resolve));
    loggersOf('a').logger.warn('a problem');`);
  await once(program.process.stderr.destroy(), 'close');
  program.process.stdin.end('go');
  assert.equal(await program.exited, 0);
});
