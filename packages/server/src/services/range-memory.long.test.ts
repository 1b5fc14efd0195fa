import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { nextBelow, SeededRandom, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { startQuorate } from '../start/start-quorate.ts';
import { call, clientOf } from '../testing/member-client.ts';

const { RangeRequest } = etcdserverpb;
const { Put, Range } = services.KV.methods;

const keyCount = 400;
const keyOf = (i: number) => String(i).padStart(4, '0');
const textOf = (i: number) => keyOf(i).repeat(50 + (i % 7) * 400);

test('concurrent long responses, some of them cancelled, keep their content while memory is used again', async (t) => {
  const member = await startQuorate({ inMemory: true });
  t.after(() => member.stop());
  const clients = [clientOf(member), clientOf(member), clientOf(member)] as const;
  t.after(() => {
    for (const client of clients) client.close();
  });
  const put = (i: number) => call(clients[0], Put, { key: utf8ToBytes(keyOf(i)), value: utf8ToBytes(textOf(i)) });
  await Promise.all(Array.from({ length: keyCount }, (_, i) => put(i)));

  const random = new SeededRandom(1);
  let compared = 0;
  const readRange = async (client: (typeof clients)[0]): Promise<void> => {
    const from = nextBelow(random, keyCount - 100);
    const to = from + 50 + nextBelow(random, keyCount - from - 50);
    const request = RangeRequest.create({ key: utf8ToBytes(keyOf(from)), rangeEnd: utf8ToBytes(keyOf(to)) });
    if (nextBelow(random, 4) === 0) {
      const stream = client.stream(Range.path);
      stream.write(RangeRequest.encode(request));
      stream.end();
      await call(client, Range, { key: utf8ToBytes(keyOf(from)) });
      stream.cancel();
      return;
    }
    const { kvs } = await call(client, Range, request);
    assert.equal(kvs.length, to - from);
    for (const [i, { key, value }] of kvs.entries()) {
      assert.equal(utf8FromBytes(key), keyOf(from + i));
      assert.ok(utf8FromBytes(value) === textOf(from + i), `value of ${from + i}`);
    }
    compared += 1;
  };
  const readers = clients.flatMap((client) => [client, client, client]);
  await Promise.all(
    readers.map(async (client) => {
      for (let i = 0; i < 12; i++) await readRange(client);
    }),
  );
  assert.ok(compared > 50, `${compared} responses compared`);
});
