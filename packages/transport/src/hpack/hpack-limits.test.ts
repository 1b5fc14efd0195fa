import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamicTable } from './dynamic-table.ts';
import { FieldKind, HeaderField } from './header-field.ts';
import { HpackDecoder } from './hpack-decoder.ts';
import { HpackEncoder, writeHpackInteger } from './hpack-encoder.ts';

/** Decodes a block that other bytes follow. Returns undefined for a compression error. */
function decode(hex: string, decoder = new HpackDecoder(100, 1000)): string | undefined {
  const block = Buffer.from(hex.replaceAll(' ', ''), 'hex');
  const fields: HeaderField[] = [];
  const count = decoder.decode(Buffer.concat([block, Buffer.alloc(9)]), 0, block.length, fields);
  return count < 0 ? undefined : fields.map(({ name, value }) => `${name}=${value}`).join();
}

test('the decoder accepts the blocks at the edges of RFC 7541, and rejects those beyond', () => {
  const blocks: Record<string, string | undefined> = {
    '80': undefined,
    '81 bd': ':authority=,www-authenticate=',
    be: undefined,
    '40 0161 0162 be': 'a=b,a=b',
    '40 0161 0162 bf': undefined,
    '40 0161 0162 7e 0163 be bf': 'a=b,a=c,a=c,a=b',
    '7e 0163': undefined,
    '10 0161 00': 'a=',
    '20 3f45 82': ':method=GET',
    '3f46': undefined,
    '3f': undefined,
    '82 20': undefined,
    '3f 80808080 00': '',
    '3f 8080808080 00': undefined,
    '3f03 40 0161 0162 be': 'a=b,a=b',
    '3f02 40 0161 0162 be': undefined,
    ff: undefined,
    '0f': undefined,
    '0f 0161 0162': undefined,
    '0f 00 0162': 'accept-charset=b',
    '00': undefined,
    '00 0161': undefined,
    '00 0161 0262': undefined,
    '00 0161 7f': undefined,
    '01 0262': undefined,
    '01 80': ':authority=',
    // The padding of a Huffman code consists of at most seven bits, which are all set.
    '01 81 1f': ':authority=a',
    '01 81 1e': undefined,
    '01 82 1fff': undefined,
    '01 84 ffffffff': undefined,
    '00 81 1e 0162': undefined,
  };
  for (const [hex, expected] of Object.entries(blocks)) assert.equal(decode(hex), expected, hex);
});

test('the decoder returns the fields up to its limit, and tells whether a block has changed its table', () => {
  const decoder = new HpackDecoder(100, 68);
  const results = ['40 0161 0162 be be', 'be', '20'].map((hex) => [
    decode(hex, decoder),
    decoder.listBytes,
    decoder.changedTable,
  ]);
  assert.deepEqual(results, [
    ['a=b,a=b', 102, true],
    ['a=b', 34, false],
    ['', 0, true],
  ]);
});

test('an integer gets a further byte at its prefix, and at each seven bits more', () => {
  const encode = (value: number) => {
    const target = Buffer.alloc(9);
    return target.toString('hex', 0, writeHpackInteger(value, 5, 0x20, target, 0));
  };
  assert.deepEqual([30, 31, 158, 159].map(encode), ['3e', '3f00', '3f7f', '3f8001']);
});

test('a dynamic table holds the newest fields that fit', () => {
  const table = new DynamicTable(40 * 36);
  const added: string[] = [];
  for (let i = 100; i < 250; i++) {
    // Small tables come first, so that the ring has wrapped around when it grows.
    table.resize(i < 120 ? 3 * 36 : 40 * 36);
    table.add(new HeaderField('n', String(i)));
    added.unshift(String(i));
    added.splice(i < 120 ? 3 : 40);
    assert.deepEqual(
      Array.from({ length: table.count }, (_, age) => table.at(age).value),
      added,
    );
  }
});

test('the encoder repeats a field by its index while the table has it, and announces each new size once', () => {
  const encoder = new HpackEncoder();
  const encode = (...values: string[]) => {
    encoder.begin();
    for (const value of values) encoder.addIndexed(value === 'GET' ? ':method' : 'X', value);
    return Buffer.from(encoder.end()).toString('hex');
  };
  encoder.setPeerTableSize(9999);
  assert.deepEqual([encode('GET', 'Y', 'Z'), encode('Y', 'Z')], ['82' + '4001580159' + '400158015a', 'bfbe']);
  encoder.setPeerTableSize(34);
  assert.deepEqual([encode('Z'), encode('Z'), encode('Y', 'Z')], ['203f03400158015a', 'be', '4001580159400158015a']);
  encoder.setPeerTableSize(0);
  assert.deepEqual([encode('Z'), encode('Z')], ['2020000158015a', '000158015a']);
});

test('a name has only the visible lower-case characters of ASCII, and a value has no NUL and no line break', () => {
  const characters = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code));
  const invalid = (fieldOf: (text: string) => HeaderField) =>
    characters.filter((one) => fieldOf(`a${one}`).kind === FieldKind.invalid);
  assert.deepEqual(
    invalid((name) => new HeaderField(name, '')),
    characters.filter((one) => /[^!-~]|[A-Z:]/.test(one)),
  );
  assert.deepEqual(
    invalid((value) => new HeaderField('a', value)),
    ['\0', '\n', '\r'],
  );
  assert.deepEqual(
    ['', ':a'].map((name) => new HeaderField(name, '').kind),
    [FieldKind.invalid, FieldKind.unknownPseudo],
  );
});
