import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { type LogFields, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { EndpointPool, type PooledClient } from '@quorate/proxy';
import { syncEndpoints } from './endpoints.ts';

const { MemberListResponse, Member } = etcdserverpb;

test('the proxy logs its endpoints when those in the member list have changed', async () => {
  const urls = [['http://a:1'], ['http://a:1'], ['http://a:1', 'http://b:2/']];
  const client = double<PooledClient>({
    isReady: true,
    connect() {},
    close() {},
    unaryCallback(_path: string, _request: Uint8Array, _options: object, callback: (...result: unknown[]) => void) {
      const members = (urls.shift() ?? []).map((url) => Member.create({ clientUrls: [url] }));
      callback(0, '', MemberListResponse.encode(MemberListResponse.create({ members })));
      return { abandon() {} };
    },
  });
  const logged: (LogFields | undefined)[] = [];
  const logger = { ...silentLogger, info: (_: string, fields?: LogFields) => void logged.push(fields) };
  const clock = new ManualClock();
  const pool = new EndpointPool(() => client, ['old:1']);
  const repeat = syncEndpoints(clock, pool, logger, 1000);
  const counts: number[] = [];
  for (let i = 0; i < 3; i++) {
    await clock.advanceAsync(1000);
    counts.push(logged.length);
  }
  repeat?.stop();
  assert.deepEqual(counts, [1, 1, 2]);
  assert.deepEqual(logged, [{ endpoints: ['a:1'] }, { endpoints: ['a:1', 'b:2'] }]);
});
