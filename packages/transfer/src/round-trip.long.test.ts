import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { Exporter, LeaseTtls, recordOf, type StoredKey, Warnings } from './index.ts';
import { readAll } from './testing/read-all.ts';

const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 32));
const pieces = [
  ...' \n\n\n\t\r\0\x1b\x7f\x85\xa0\u2028\u3000\ufeff\ufffd\uffffaaä💀"\'\\#:-?!&*|>%@`~=,[]{}',
  ...['\r\n', '\n- ', '\n \n', '---', '...', ': ', ' #', '<<', 'null', 'true', '010', '1e3', 'some words '.repeat(9)],
];
const ttls = new LeaseTtls(async (id) => Number(id % 100n) + 1);

function randomKeys(random: SeededRandom): StoredKey[] {
  const bytes = (lengthMin: number): Uint8Array => {
    const length = lengthMin + nextBelow(random, 7);
    if (nextBelow(random, 10) === 0) return Uint8Array.from({ length }, () => nextBelow(random, 256));
    return new TextEncoder().encode(Array.from({ length }, () => pieces[nextBelow(random, pieces.length)]).join(''));
  };
  const leases = [0n, 0n, 0x10n, 0x1e5n, 0x7fff_ffff_ffff_ffffn];
  return Array.from({ length: nextBelow(random, 200) }, () => ({
    key: bytes(1),
    value: bytes(0),
    lease: leases[nextBelow(random, leases.length)] ?? 0n,
  }));
}

for (const format of ['json', 'yaml'] as const) {
  test(`random keys come back byte for byte from ${format}, wherever the chunks end`, async (t) => {
    t.diagnostic(`replay with SEED=${seed}`);
    const random = new SeededRandom(seed);
    for (let round = 0; round < Number(process.env.ROUNDS ?? 30); round++) {
      const keys = randomKeys(random);
      let file = '';
      for await (const text of new Exporter(ttls, format).texts(keys)) file += text;
      const { records } = await readAll(file, { chunkBytes: 1 + nextBelow(random, 300) });
      for (const [i, key] of keys.entries()) assert.deepEqual(records[i], await recordOf(key, ttls, new Warnings()));
      assert.equal(records.length, keys.length);
    }
  });
}

// Version 0.1.0 has written these files from the same keys. `get.jsonl` is the output of `get -w json`.
const fixture = (name: string): Buffer => readFileSync(new URL(`../fixtures/${name}`, import.meta.url));

for (const name of ['ctl.jsonl', 'ctl.yaml', 'dashboard.jsonl']) {
  test(`the export ${name} of version 0.1.0 is read unchanged`, async () => {
    const kvs: { key: string; value?: string; lease?: number }[] = JSON.parse(String(fixture('get.jsonl'))).kvs;
    const { records } = await readAll(fixture(name));
    const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString('base64');
    assert.deepEqual(
      records.map(({ key, value, lease }) => [base64(key), base64(value), lease?.ttlSeconds]),
      kvs.map(({ key, value = '', lease }) => [key, value, lease && name.startsWith('ctl') ? 600 : undefined]),
    );
  });
}
