import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { restartCode } from '@quorate/autopilot';
import { CodedError, Deferred } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { type MemberConfig, makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import type { RunningMember, StartOptions } from './running-member.ts';
import { superviseMember } from './supervise-member.ts';
import { RecordedLog } from './testing/observations.ts';

const repair = new CodedError(restartCode, 'the member needs a repair');
const damageIn = (place: 'database' | 'log', code: 'bbolt/corrupt' | 'wal/corrupt' = 'bbolt/corrupt') =>
  new CodedError(restartCode, 'damaged', {
    cause: new CodedError(code, 'page 7', { damage: { kind: 'unusable', place } }),
  });

/** Supervises members that have the numbers of their starts as ids. `events` has all that the program sees. */
async function supervise(options: Partial<StartOptions> = {}) {
  const [events, configs, logger] = [[] as string[], [] as MemberConfig[], new RecordedLog()];
  const scene = { fail: (_error: unknown) => {}, duringStart: async (_options: StartOptions) => {}, duringStop() {} };
  const start = async (config: MemberConfig, given: StartOptions) => {
    const id = configs.push(config);
    events.push(`start ${id}`);
    scene.fail = given.onFatal;
    await scene.duringStart(given);
    const stop: RunningMember['stop'] = async ({ graceful = true } = {}) => {
      events.push(`${graceful ? 'stop' : 'close'} ${id}`);
      scene.duringStop();
    };
    const member = double<RunningMember>({ memberId: BigInt(id), clientUrls: ['http://127.0.0.1:4000'], stop });
    given.onReady?.(member);
    return member;
  };
  const onFatal = (error: unknown) => void events.push(`fatal: ${(error as Error).message}`);
  const onReady = () => void events.push('ready');
  const config = makeConfig(parseArguments(['--force-new-cluster']));
  const member = await superviseMember(start, config, { logger, onFatal, onReady, ...options });
  /** Returns the events since the last call, after the supervisor has done all that it can. */
  const settled = async () => {
    for (let i = 0; i < 4; i++) await nextTurn();
    return events.splice(0);
  };
  assert.deepEqual(await settled(), ['start 1', 'ready']);
  return { member, scene, events, configs, logger, settled };
}

test('a member that needs a repair starts again on its ports, and the program keeps its handle', async () => {
  const { member, scene, configs, settled } = await supervise();
  for (let i = 0; i < 2; i++) scene.fail(repair);
  assert.deepEqual([await settled(), member.memberId], [['close 1', 'start 2'], 2n]);
  const { listenClientUrls, forceNewCluster, autopilot } = configs[1] as MemberConfig;
  assert.deepEqual([listenClientUrls.map(({ port }) => port), forceNewCluster, autopilot], [[4000], false, undefined]);
  await member.stop();
  scene.fail(repair);
  assert.deepEqual(await settled(), ['stop 2']);
});

test('a member that fails is closed before the program learns of it, and a stop then has nothing to do', async () => {
  const { member, scene, events, logger } = await supervise();
  scene.duringStop = () => assert.fail('the disk');
  scene.fail(new Error('a write has failed'));
  await member.stop();
  assert.deepEqual(events, ['close 1', 'fatal: a write has failed']);
  assert.deepEqual(logger.takeProblems(), ['the member has stopped', 'failed to close what was open']);
});

test('a program that owns its process learns of a failure at once, and only of the first', async () => {
  const { member, scene, events } = await supervise({ ownsProcess: true });
  for (const text of ['first', 'second']) scene.fail(new Error(text));
  assert.deepEqual(events, ['fatal: first']);
  await member.stop();
  assert.deepEqual(events, ['fatal: first', 'stop 1']);
});

test('a stop during which the member fails resolves after the program has got the error', async () => {
  const { member, scene, events } = await supervise();
  scene.duringStop = () => scene.fail(new Error('the last commit'));
  await member.stop();
  assert.equal(events.at(-1), 'fatal: the last commit');
});

test('a restart that fails ends the member', async () => {
  const { scene, settled } = await supervise();
  scene.duringStart = () => Promise.reject(new Error('the port is in use'));
  scene.fail(repair);
  assert.deepEqual(await settled(), ['close 1', 'start 2', 'fatal: the port is in use']);
});

test('a stop cancels a restart, and stops a member that gets ready all the same', async () => {
  for (const isCancelled of [true, false]) {
    const { member, scene, events, settled } = await supervise();
    const waiting = new Deferred();
    scene.duringStart = ({ signal }) =>
      waiting.promise.then(() => (isCancelled ? signal?.throwIfAborted() : undefined));
    scene.fail(repair);
    await settled();
    const stopped = member.stop().then(() => events.push('stopped'));
    assert.deepEqual(await settled(), []);
    waiting.resolve();
    await stopped;
    assert.deepEqual(await settled(), isCancelled ? ['stopped'] : ['stop 2', 'stopped']);
  }
});

test('a member ends at its fourth damaged page within ten minutes, and other repairs do not count', async (t) => {
  let nowMs = 1_000_000;
  t.mock.method(performance, 'now', () => nowMs);
  const { scene, settled } = await supervise();
  const restartsAfter = async (timeMs: number, error: Error) => {
    nowMs += timeMs;
    scene.fail(error);
    return (await settled()).at(-1)?.replace(/ \d+$/, '');
  };
  for (let i = 0; i < 3; i++) assert.equal(await restartsAfter(0, damageIn('database')), 'start');
  for (const other of [repair, damageIn('log'), damageIn('database', 'wal/corrupt')])
    assert.equal(await restartsAfter(0, other), 'start');
  for (const timeMs of [600_000, 0, 0]) assert.equal(await restartsAfter(timeMs, damageIn('database')), 'start');
  assert.match(String(await restartsAfter(599_999, damageIn('database'))), /^fatal: page 7\. .*quorate recover/);
});

test('a first start that fails rejects after the program has got the error', async () => {
  const [error, errors] = [new Error('no disk'), [] as unknown[]];
  const start = async (_: MemberConfig, { onFatal }: StartOptions) => {
    onFatal(error);
    throw error;
  };
  const options = { logger: new RecordedLog(), onFatal: (one: unknown) => errors.push(one) };
  await assert.rejects(superviseMember(start, makeConfig(parseArguments([])), options), error);
  assert.deepEqual(errors, [error]);
});
