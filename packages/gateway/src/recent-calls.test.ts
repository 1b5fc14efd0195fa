import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrpcStatus } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { createGrpcServer, type UnaryCall } from '@quorate/transport';
import { DebugPages, type DebugSource } from './debug-pages.ts';
import { RecentCalls } from './recent-calls.ts';
import { FakeExchange } from './testing/fake-exchange.ts';

const path = '/test.Service/Method';
const nothing = new Uint8Array(0);

/** Starts a server whose calls wait until the test responds. */
function setUp() {
  const clock = new ManualClock({ turns: 'automatic' });
  const recent = new RecentCalls(clock);
  const server = createGrpcServer({ clock, logger: silentLogger }, { wrapper: recent });
  const pending: UnaryCall[] = [];
  server.registerUnary(path, (call) => pending.push(call));
  const call = async () => {
    const response = server.local.unary(path, nothing).catch(() => {});
    await clock.advanceAsync(0);
    return { pending: pending.at(-1) as UnaryCall, response };
  };
  const list = (number: number) => recent.page('grpc.Recv.test.Service', number).split('<pre>')[1] ?? '';
  return { clock, server, recent, call, list };
}

test('active calls are listed with their age, and then with their status by duration', async () => {
  const { clock, recent, call, list } = setUp();
  const { pending, response } = await call();
  await clock.advanceAsync(600);
  assert.match(recent.page('', -1), /\[1 active\]/);
  assert.match(list(-1), / 0\.600000 \/test\.Service\/Method from in-process: …\n/);
  pending.reply(nothing, 0, 0);
  await response;
  assert.match(recent.page('', -1), /\[0 active\]/);
  assert.match(list(4), /: OK\n/);
  assert.ok(!list(5).includes('Method'), 'it took less than a second');
});

test('failed calls have a list of their own with escaped texts, which keeps only the last ones', async () => {
  const { call, list } = setUp();
  for (let index = 0; index < 12; index++) {
    const { pending, response } = await call();
    pending.fail(GrpcStatus.InvalidArgument, `<${index}>`);
    await response;
  }
  const lines = list(8).trim().split('\n').slice(0, -1);
  assert.equal(lines.length, 10);
  assert.match(lines[0] ?? '', /: InvalidArgument &lt;11&gt;$/);
});

test('the page is served only if it is enabled, and only to clients on the same machine', async () => {
  const recent = new RecentCalls(new ManualClock({ turns: 'automatic' }));
  const serve = (remoteAddress: string, requests?: RecentCalls) => {
    const exchange = new FakeExchange('GET', '/debug/requests', {}, { remoteAddress });
    const pages = new DebugPages({} as DebugSource, { profiles: true, requests });
    return { isServed: pages.serve(exchange.request, exchange), status: exchange.status };
  };
  assert.deepEqual(serve('127.0.0.1:1', recent), { isServed: true, status: 200 });
  assert.deepEqual(serve('[::1]:1', recent), { isServed: true, status: 200 });
  assert.deepEqual(serve('10.0.0.1:1', recent), { isServed: true, status: 401 });
  assert.deepEqual(serve('127.0.0.1:1'), { isServed: false, status: 0 });
});

test('a stream is listed from its exact duration on, and a call that another call makes is not listed', async () => {
  const { clock, server, recent, call, list } = setUp();
  server.registerStream('/a.Other/Stream', (stream) => clock.setTimer(50, () => stream.end()));
  await clock.advanceAsync(1_000);
  const { pending: parent } = await call();
  void server.local.unary(path, nothing, { parent });
  for (const options of [{}, { parent }]) server.local.stream('/a.Other/Stream', options);
  await clock.advanceAsync(50);
  assert.deepEqual(list(-1).match(/[\d.]+ \/test/g), ['0.050000 /test']);
  const links = [...recent.page('', -1).matchAll(/fam=grpc\.Recv\.([\w.]+)&amp;b=(-?\d)/g)].map(
    ([, name, number]) => `${name} ${number}`,
  );
  assert.deepEqual(links, ['a.Other 0', 'a.Other 1', 'test.Service -1']);
  assert.deepEqual(recent.page('grpc.Recv.a.Other', 1).match(/[\d.]+ \/a\./g), ['0.050000 /a.']);
});
