import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, type Init, loadMethods, type Method, services } from '@quorate/api';
import { MemoryDisk, silentLogger, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createGrpcServer } from '@quorate/transport';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { Member } from '../member/member.ts';
import { memberDeps } from '../testing/member-deps.ts';

const { Put, Range, Txn, DeleteRange } = services.KV.methods;
const { RequestOp } = etcdserverpb;
const readingMs = 0.25;

/** Each reading advances the time, so the time of a request tells how many of its steps are counted. */
class CountingClock extends NodeClock {
  private timeMs = 0;

  override nowMs(): number {
    this.timeMs += readingMs;
    return this.timeMs;
  }
}

test('the slices of a long range, a long transaction and a long delete count for their requests', async (t) => {
  const clock = new CountingClock();
  const config = makeConfig(parseArguments([]));
  const member = await Member.open({ ...memberDeps(new MemoryDisk()), clock }, config);
  const server = createGrpcServer({ clock, logger: silentLogger }, { meter: member.meterFactory.bind(member) });
  t.after(() => {
    server.close();
    return member.stop();
  });
  member.serveOn(server);
  await member.start();
  const call = async <Q, A>({ path, request, response }: Method<Q, A>, init: Init<Q>) =>
    response.decode(await server.local.unary(path, request.encode(request.create(init))));
  const put = (i: number) => RequestOp.create({ requestPut: Put.request.create({ key: utf8ToBytes(`fill/${i}`) }) });
  for (let i = 0; i < 6400; i += 128) await call(Txn, { success: Array.from({ length: 128 }, (_, j) => put(i + j)) });
  const from = (key: string) => ({ key: utf8ToBytes(key), rangeEnd: utf8ToBytes('g') });
  await call(Range, from('a/'));
  await call(Txn, { success: [RequestOp.create({ requestRange: Range.request.create(from('b/')) })] });
  await call(DeleteRange, from('c/'));
  const { members } = await call(loadMethods.Report, { seconds: 60 });
  const { prefixes, seconds } = members[0]?.state === 'reporting' ? members[0].load : assert.fail();
  for (const prefix of ['a/', 'b/', 'c/']) {
    const readings = ((prefixes.find(({ name }) => name === prefix)?.loopMs ?? 0) * seconds) / readingMs;
    assert.ok(readings >= 20, `${prefix} has ${readings} readings`);
  }
});
