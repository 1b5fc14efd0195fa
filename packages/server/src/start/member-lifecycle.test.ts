import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Deferred, MemoryDisk } from '@quorate/base';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { put } from '../testing/local-cluster.ts';
import { insideOf } from './member-inside.ts';
import { type StartOptions, startMember } from './start-member.ts';
import { startQuorate } from './start-quorate.ts';
import { RecordedLog } from './testing/observations.ts';

const anyPort = 'http://127.0.0.1:0';

function start(options: Partial<StartOptions>, ...flags: string[]) {
  const urls = [`--listen-client-urls=${anyPort}`, `--advertise-client-urls=${anyPort}`];
  const config = makeConfig(parseArguments([...urls, ...flags]), { inMemory: true, withoutPeers: true });
  return startMember(config, { logger: new RecordedLog(), onFatal: assert.ifError, ...options });
}

const phasesIn = ({ lines }: RecordedLog) =>
  lines.flatMap(
    ({ message }) => /^(?:starting an|now serving|ready to serve|closing|closed|hook.*)/.exec(message) ?? [],
  );

async function holdPort(t: TestContext) {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return { server, clientUrls: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`] };
}

test('a member calls its hooks before it logs that it is ready, and closes once', async () => {
  const log = new RecordedLog();
  const hook = (name: string) => () => log.info(`hook ${name}`);
  const logger = Object.assign(log, { stopBlocking: hook('unblock') });
  const member = await start({ logger, onOpen: hook('open'), onReady: hook('ready') });
  await Promise.all([member.stop(), member.stop()]);
  const started = ['starting an', 'now serving', 'hook open', 'hook unblock', 'hook ready', 'ready to serve'];
  assert.deepEqual(phasesIn(log), [...started, 'closing', 'closed']);
  assert.deepEqual([log.fieldsOf('memory limit').length > 1, log.fieldsOf('load balancers')], [false, []]);
});

test('a member logs its initial cluster only at its first start', async () => {
  const [disk, logger] = [new MemoryDisk(), new RecordedLog()];
  const later = ['--feature-gates=InitialCorruptCheck=true', '--auto-compaction-retention=2'];
  for (const flags of [[], later]) await (await start({ disk, logger }, ...flags)).stop();
  const names = ['member-initialized', 'initial-cluster', 'initial-corrupt-check', 'auto-compaction-retention'];
  assert.deepEqual(
    logger.fieldsOf('starting an etcd server').map((fields) => names.map((name) => fields[name])),
    [
      [false, 'default=http://localhost:2380', false, '0s'],
      [true, '', true, '2h0m0s'],
    ],
  );
});

test('a signal cancels a start before it opens anything and before it serves, but not a running member', async () => {
  const logger = new RecordedLog();
  await assert.rejects(start({ logger, signal: AbortSignal.abort('early') }), /early/);
  assert.deepEqual(logger.lines, []);
  const [opening, running] = [new AbortController(), new AbortController()];
  await assert.rejects(start({ logger, signal: opening.signal, onOpen: () => opening.abort('opened') }), /opened/);
  assert.deepEqual(phasesIn(logger), ['starting an', 'now serving', 'closing', 'closed']);
  const member = await start({ signal: running.signal });
  running.abort();
  assert.equal(await put(insideOf(member), 'key', 'value').finally(() => member.stop()), 2);
});

test('an invalid retention fails the start before a file is written', async () => {
  const disk = new MemoryDisk();
  await assert.rejects(start({ disk }, '--auto-compaction-retention=1x'), { message: /^error parsing CompactionRet/ });
  assert.deepEqual(await disk.list('/'), []);
});

test('a failed write ends a start or a running member, and the program learns of it once', async () => {
  for (const failsEarly of [true, false]) {
    const [disk, logger, failed, errors] = [new MemoryDisk(), new RecordedLog(), new Deferred(), [] as unknown[]];
    const breakDisk = () => {
      disk.onOperation = (operation, path) => (operation === 'write' && path.endsWith('.wal') ? 'fail' : undefined);
    };
    const onFatal = (error: unknown) => {
      errors.push([(error as { code: string }).code, phasesIn(logger).includes('closing')]);
      failed.resolve();
    };
    const starting = start({ disk, logger, onFatal, onOpen: failsEarly ? breakDisk : () => {} });
    if (failsEarly) await assert.rejects(starting, { code: 'wal/failed' });
    else {
      const member = insideOf(await starting);
      breakDisk();
      await assert.rejects(put(member, 'key', 'value'));
    }
    await failed.promise;
    assert.deepEqual(errors, [['wal/failed', true]]);
  }
});

test('a start that fails rejects, and throws no uncaught exception without onFatal', async () => {
  const disk = new MemoryDisk();
  const logger = new RecordedLog();
  disk.onOperation = (operation, path) =>
    operation === 'write' && path.endsWith('.wal') && logger.fieldsOf('now serving').length > 0 ? 'fail' : undefined;
  await assert.rejects(startQuorate({ disk, logger }), { code: 'wal/failed' });
});

test('a member ends its shutdown delay by itself', async () => {
  const logger = new RecordedLog();
  await (await start({ logger }, '--shutdown-delay=1ms')).stop();
  assert.deepEqual(logger.fieldsOf('load balancers'), [{ 'shutdown-delay': '1ms' }]);
});

test('a start waits for the port of its predecessor, until its signal cancels it', async (t) => {
  const { server, clientUrls } = await holdPort(t);
  const options = { inMemory: true, clientUrls, predecessorWaitMs: 3_600_000 };
  const afterAttempt = (action: () => void) => {
    const info = (message: string) => (message === 'closed etcd server' ? action() : undefined);
    return { ...new RecordedLog(), info };
  };
  const cancel = new AbortController();
  const logger = afterAttempt(() => cancel.abort('cancelled'));
  await assert.rejects(startQuorate({ ...options, logger, signal: cancel.signal }), /cancelled/);
  const member = await startQuorate({ ...options, logger: afterAttempt(() => server.close()) });
  t.after(() => member.stop());
  assert.deepEqual(member.clientUrls, clientUrls);
});

test('a start waits for the directory of its predecessor, but not after another error', async () => {
  const options = { disk: new MemoryDisk(), predecessorWaitMs: 3_600_000, quiet: true };
  await assert.rejects(startQuorate({ ...options, flags: { 'auto-compaction-retention': '1x' } }), /CompactionRet/);
  const first = await startQuorate(options);
  const info = (message: string) => void (message === 'closed etcd server' && first.stop());
  const second = await startQuorate({ ...options, logger: { ...new RecordedLog(), info } });
  await second.stop();
  assert.equal(second.memberId, first.memberId);
});

test('a member publishes the ports that it has bound, and closes them when it stops', async () => {
  const logger = new RecordedLog();
  const running = await startQuorate({ inMemory: true, logger, peerUrls: [anyPort], flags: { name: 'a' } });
  const [listed] = insideOf(running).cluster.members;
  await running.stop();
  const [served, stopped] = ['serving peer traffic', 'stopped serving peer traffic'].map((text) =>
    logger.lines.filter(({ message }) => message === text).map(({ fields }) => `http://${fields.address}`),
  );
  assert.deepEqual(
    [listed?.name, listed?.clientUrls, listed?.peerUrls, stopped],
    ['a', running.clientUrls, served, served],
  );
  assert.doesNotMatch(String([running.clientUrls, served]), /:0\b/);
});
