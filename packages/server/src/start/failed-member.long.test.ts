import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type DiskOperation, type LogFields, MemoryDisk, silentLogger } from '@quorate/base';
import { connect } from '@quorate/client';
import { Child, freePorts, programOnPath, run, scratchDir, skipWithout } from '@quorate/harness';
import { makeConfig, parseArguments } from '../parts.ts';
import { startMember } from './start-member.ts';
import { startQuorate } from './start-quorate.ts';

const freeUrls = async (count: number) => (await freePorts(count)).map((port) => `http://127.0.0.1:${port}`);
const timing = { 'heartbeat-interval': 50, 'election-timeout': 500 };

/** Keeps the member writing until the test ends. */
function keepWriting(t: TestContext, url: string): () => Promise<void> {
  const client = connect(url);
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) await client.put('load', 'x'.repeat(6000), { timeoutMs: 500 }).catch(() => {});
  })();
  const end = async () => {
    isWriting = false;
    await Promise.all([writing, client.close()]);
  };
  t.after(end);
  return end;
}

const faults: Record<string, (operation: DiskOperation, path: string) => boolean> = {
  'a write of the log': (operation, path) => operation === 'write' && path.endsWith('.wal'),
  'a sync of the log': (operation, path) => operation.endsWith('sync') && path.endsWith('.wal'),
  'a commit': (operation, path) => operation === 'write' && path.endsWith('/db'),
  'every operation': () => true,
};

for (const [cause, isFaulty] of Object.entries(faults)) {
  for (const autopilot of [false, true]) {
    test(`onFatal of startMember starts a new member after ${cause} fails, with autopilot: ${autopilot}`, async (t) => {
      const [client = '', peer = '', metrics = ''] = await freeUrls(3);
      const urls = { client, peer, metrics };
      const config = makeConfig(
        parseArguments([
          ...Object.entries(urls).map(([kind, url]) => `--listen-${kind}-urls=${url}`),
          `--advertise-client-urls=${client}`,
          `--autopilot=${autopilot}`,
          '--data-dir=/data',
        ]),
      );
      const [disk, logged] = [new MemoryDisk(), [] as unknown[]];
      const error = (text: string, fields?: LogFields) =>
        text === 'the member has stopped' && logged.push(fields?.error);
      let onFatal = (_: unknown) => {};
      const replaced = new Promise<[Error, ReturnType<typeof startMember>]>((resolve) => {
        onFatal = (failure) => {
          disk.onOperation = undefined;
          resolve([failure as Error, startMember(config, { disk, logger: silentLogger, onFatal: assert.ifError })]);
        };
      });
      const first = await startMember(config, { disk, logger: { ...silentLogger, error }, onFatal });
      await using reader = connect(client);
      await reader.put('kept', 'value');
      disk.onOperation = (operation, path) => (isFaulty(operation, path) ? 'fail' : undefined);
      const endWriting = keepWriting(t, client);
      const [failure, starting] = await replaced;
      const second = await starting;
      t.after(() => second.stop());
      await Promise.all([endWriting(), first.stop()]);
      assert.match(failure.message, /injected failure/);
      assert.deepEqual(logged, [failure.message]);
      assert.equal((await reader.get('kept'))?.value, 'value');
    });
  }
}

for (const worker of [false, true]) {
  test(`a removed member has freed its ports when onFatal runs, with worker: ${worker}`, async () => {
    const [a = '', b = '', client = ''] = await freeUrls(3);
    const flags = { ...timing, 'initial-cluster': `a=${a},b=${b}`, 'strict-reconfig-check': false };
    const ports = { inMemory: true, quiet: true, peerUrls: [b], clientUrls: [client] };
    let onFatal = (_: unknown) => {};
    const replaced = new Promise<unknown>((resolve, reject) => {
      onFatal = (error) => void startQuorate(ports).then((next) => next.stop().then(() => resolve(error)), reject);
    });
    const starting = startQuorate({ ...ports, worker, onFatal, flags: { ...flags, name: 'b' } });
    await using kept = await startQuorate({
      inMemory: true,
      quiet: true,
      peerUrls: [a],
      flags: { ...flags, name: 'a' },
    });
    await using removed = await starting;
    await kept
      .client()
      .cluster.remove(removed.memberId)
      .catch(() => {});
    assert.equal(((await replaced) as { code: string }).code, 'member/removed');
  });
}

test('a start that fails rejects after onFatal, and throws nothing else without onFatal', async () => {
  const errors: unknown[] = [];
  for (const more of [{}, { onFatal: (error: unknown) => errors.push(error) }]) {
    const disk = new MemoryDisk();
    const fail = (operation: DiskOperation, path: string) =>
      operation === 'write' && path.endsWith('.wal') ? 'fail' : undefined;
    const info = (text: string) => {
      if (text === 'starting etcd server') disk.onOperation = fail;
    };
    await assert.rejects(startQuorate({ disk, logger: { ...silentLogger, info }, ...more }), { code: 'wal/failed' });
  }
  assert.equal(errors.length, 1);
});

/** Runs `code` with `startQuorate` and `options`, in a program that only an exception or its own exit can end. */
async function startHost(t: TestContext, more: object, code: string, { logFile = '', args = [] as string[] } = {}) {
  const [client = '', peer = ''] = await freeUrls(2);
  const options = { dataDir: scratchDir('failing'), clientUrls: [client], peerUrls: [peer], ...more };
  const program = `
    import { startQuorate } from ${JSON.stringify(import.meta.resolve('./start-quorate.ts'))};
    const options = ${JSON.stringify(options)};
    const replace = async (error) => {
      await (await startQuorate(options)).client().put('a', '');
      console.log('replaced after', error.code ?? error.message);
      process.exit(0);
    };
    setInterval(() => {}, 1000);
    ${code};
    console.log('started');`;
  const path = join(scratchDir('host'), 'host.mjs');
  writeFileSync(path, program);
  const host = new Child(process.execPath, [...args, path], logFile === '' ? {} : { logFile });
  t.after(() => host.stop('SIGKILL'));
  const loseDirectory = () => {
    rmSync(options.dataDir, { recursive: true });
    keepWriting(t, client);
  };
  return { host, client, loseDirectory };
}

const limit = { timeout: 60_000 };

for (const options of [
  { worker: false, autopilot: false },
  { worker: false, autopilot: true },
  { worker: true, autopilot: false },
  { worker: true, autopilot: true },
]) {
  const variant = `with worker: ${options.worker} and autopilot: ${options.autopilot}`;

  test(`a failed write to the log ends a host without onFatal, ${variant}`, {
    ...limit,
    skip: skipWithout(programOnPath('prlimit')),
  }, async (t) => {
    const { host, client } = await startHost(t, options, 'await startQuorate(options)');
    await host.waitForLog(/started/);
    await run('prlimit', [`--pid=${host.pid}`, '--fsize=100000']);
    keepWriting(t, client);
    assert.equal(await host.exited, 1);
    assert.match(host.stderr, /the member has stopped.*EFBIG/);
  });

  test(
    `a handler of uncaughtException learns of a lost directory and replaces the member, ${variant}`,
    limit,
    async (t) => {
      const code = `process.on('uncaughtException', replace); await startQuorate(options)`;
      const { host, loseDirectory } = await startHost(t, options, code);
      await host.waitForLog(/started/);
      loseDirectory();
      assert.equal(await host.exited, 0, host.log);
      assert.equal(host.stdout, 'started\nreplaced after member/directory-lost\n');
      assert.match(host.stderr, /the member has stopped.*was deleted/);
    },
  );
}

for (const worker of [false, true]) {
  test(`what onFatal throws is an uncaught exception, with worker: ${worker}`, limit, async (t) => {
    const code = `
      process.on('unhandledRejection', () => process.exit(2)).on('uncaughtException', replace);
      await startQuorate({ ...options, onFatal() { throw new Error('mine'); } })`;
    const { host, loseDirectory } = await startHost(t, { worker }, code);
    await host.waitForLog(/started/);
    loseDirectory();
    assert.equal(await host.exited, 0, host.log);
    assert.equal(host.stdout, 'started\nreplaced after mine\n');
  });

  test(
    `a host with onFatal survives a failure while nobody reads its stderr, with worker: ${worker}`,
    limit,
    async (t) => {
      const { host, loseDirectory } = await startHost(
        t,
        { worker },
        'await startQuorate({ ...options, onFatal: replace })',
      );
      await host.waitForLog(/started/);
      await once(host.process.stderr.destroy(), 'close');
      loseDirectory();
      assert.equal(await host.exited, 0);
    },
  );
}

test('a host whose stderr is a file has the line of its failed member there when it ends', limit, async (t) => {
  const code = `
    await startQuorate(options);
    (await import('node:fs')).rmSync(options.dataDir, { recursive: true })`;
  const { host } = await startHost(t, {}, code, { logFile: join(scratchDir('log'), 'log') });
  assert.equal(await host.exited, 1);
  assert.match(host.log, /quorate member default: the member has stopped/);
});

test('a member whose thread crashes has freed its ports and its directory when onFatal runs', limit, async (t) => {
  const preload = join(scratchDir('crash'), 'crash.cjs');
  writeFileSync(
    preload,
    `if (require('node:worker_threads').workerData?.configArguments)
      new BroadcastChannel('crash').onmessage = () => { throw new Error('crash'); };`,
  );
  const code = `
    await startQuorate({ ...options, worker: true, onFatal: replace });
    new BroadcastChannel('crash').postMessage('')`;
  const { host } = await startHost(t, {}, code, { args: ['--require', preload] });
  assert.equal(await host.exited, 0, host.log);
  assert.equal(host.stdout, 'started\nreplaced after crash\n');
  assert.match(host.stderr, /the member has stopped.*crash/);
});
