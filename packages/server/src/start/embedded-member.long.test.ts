import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { CodedError, MemoryDisk, silentLogger } from '@quorate/base';
import { freePorts, scratchDir } from '@quorate/harness';
import { startQuorate } from './start-quorate.ts';

const folder = scratchDir('embedded');

const evaluate = (script: string) =>
  execFileSync(process.execPath, ['--input-type=module', '--eval', script], { encoding: 'utf8', timeout: 30_000 });

for (const worker of [false, true]) {
  const where = worker ? 'in a worker' : 'in the thread of the program';

  test(`a member ${where} has clients, which trust it and close with it`, async () => {
    const options = { worker, dataDir: join(folder, where), clientTls: { autoTls: true } };
    await using first = await startQuorate(options);
    const client = first.client();
    await client.put('a', '1');
    await first.stop();
    await assert.rejects(client.get('a'), { name: 'ClosedError' });
    await using second = await startQuorate(options);
    assert.equal((await second.client().get('a'))?.value, '1');
  });

  test(`a signal ends the start of a member ${where} that has no quorum`, async () => {
    const [own = '', other] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const starting = new AbortController();
    const reason = new Error('no quorum');
    const logger = {
      ...silentLogger,
      info: (text: string) => text === 'starting etcd server' && starting.abort(reason),
    };
    const flags = { 'initial-cluster': `default=${own},other=${other}` };
    const options = { inMemory: true, peerUrls: [own] };
    await assert.rejects(startQuorate({ ...options, worker, flags, logger, signal: starting.signal }), reason);
    await (await startQuorate(options)).stop();
  });
}

test('a member in a worker serves while the program is blocked', async () => {
  await using member = await startQuorate({ inMemory: true, worker: true });
  assert.match(
    evaluate(`console.log(await (await fetch('${member.clientUrls[0]}/health')).text())`),
    /"health":"true"/,
  );
});

test('the errors of a worker have their class and code', async () => {
  await using member = await startQuorate({ inMemory: true });
  const starting = startQuorate({ inMemory: true, worker: true, clientUrls: member.clientUrls });
  await assert.rejects(starting, { code: 'EADDRINUSE' });
  await assert.rejects(startQuorate({ inMemory: true, worker: true, flags: { 'auth-token': 'none' } }), CodedError);
  const withDisk = { worker: true, disk: new MemoryDisk() };
  await assert.rejects(startQuorate(withDisk), { code: 'embed/option' });
});

test('the threads of a member start under --input-type, and let the program end', () => {
  evaluate(`import { startQuorate } from ${JSON.stringify(new URL('./start-quorate.ts', import.meta.url))};
    const member = await startQuorate({ inMemory: true, worker: true });
    await member.client().auth.addUser('ann', 'secret');
    await member.stop();`);
});
