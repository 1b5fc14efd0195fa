import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { crc32c } from './crc32c.ts';
import { joinCrc32c } from './crc32c-join.ts';
import { plainPageChecksum } from './page-checksum.ts';
import { SeededRandom } from './random.ts';

const bytes = (text: string) => new TextEncoder().encode(text);

test('crc32c() returns the check value of the CRC catalogue', () => {
  assert.equal(crc32c(0, bytes('123456789')), 0xe306_9283);
});

test('crc32c() returns the values of RFC 3720 B.4', () => {
  assert.equal(crc32c(0, new Uint8Array(32)), 0x8a91_36aa);
  assert.equal(crc32c(0, new Uint8Array(32).fill(0xff)), 0x62a8_ab43);
  assert.equal(
    crc32c(
      0,
      Uint8Array.from({ length: 32 }, (_, i) => i),
    ),
    0x46dd_794e,
  );
});

test('a checksum can be continued at any position of the input', () => {
  const random = new SeededRandom(7);
  const data = Uint8Array.from({ length: 1000 }, () => random.nextUint32());
  const whole = crc32c(0, data);
  for (let split = 0; split <= data.length; split += 37) {
    assert.equal(crc32c(crc32c(0, data, 0, split), data, split), whole);
  }
});

/** Computes the checksum bit by bit. */
function simpleCrc32c(data: Uint8Array): number {
  let crc = -1;
  for (const byte of data) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f6_3b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}

const lengths = [
  0, 1, 15, 16, 17, 255, 256, 257, 271, 864, 880, 1300, 4096, 16_400, 17_300, 65_535, 65_536, 65_537, 65_552, 200_003,
];

test('crc32c() returns the same value for every length as a computation bit by bit', () => {
  const random = new SeededRandom(8);
  const data = Uint8Array.from({ length: 200_010 }, () => random.nextUint32());
  for (const length of lengths) {
    const start = random.nextUint32() % 8;
    assert.equal(
      crc32c(0, data, start, start + length),
      simpleCrc32c(data.subarray(start, start + length)),
      `${length}`,
    );
  }
});

const brokenEngines = {
  'without WebAssembly': 'delete globalThis.WebAssembly',
  'if WebAssembly computes wrong values':
    'WebAssembly.Instance = class { exports = { memory: { buffer: new ArrayBuffer(1 << 17) }, run: () => 1 } }',
};

for (const [name, code] of Object.entries(brokenEngines)) {
  test(`the checksums are right ${name}`, () => {
    // Node.js needs WebAssembly to load its parser of TypeScript.
    const source = `(await import('node:module')).stripTypeScriptTypes(''); ${code};
      const { crc32c, pageChecksum } = await import(${JSON.stringify(new URL('./index.ts', import.meta.url).href)});
      const data = new Uint8Array(4096).fill(7);
      process.stdout.write(String([crc32c(0, data), pageChecksum(data, 0, 4096)]));`;
    const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', source], { encoding: 'utf8' });
    const data = new Uint8Array(4096).fill(7);
    assert.equal(stdout, String([simpleCrc32c(data), plainPageChecksum(data, 0, 4096)]), stderr);
  });
}

test('joinCrc32c() returns the checksum of both parts', () => {
  const random = new SeededRandom(9);
  const data = Uint8Array.from({ length: 200_010 }, () => random.nextUint32());
  for (const length of lengths)
    assert.equal(
      joinCrc32c(crc32c(0, data, 0, 7), crc32c(0, data, 7, 7 + length), length),
      crc32c(0, data, 0, 7 + length),
    );
});
