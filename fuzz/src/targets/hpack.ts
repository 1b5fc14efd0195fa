import { concatBytes, nextBelow, type Random, utf8ToBytes } from '@quorate/base';
import { joinParts, splitParts } from '../engine/parts.ts';
import { type Target, verify } from '../engine/target.ts';
import { type HeaderField, HpackDecoder, HpackEncoder, raw, writeHpackInteger, writeHpackText } from './internals.ts';
import { nghttp2Headers } from './nghttp2.ts';

const tableBytes = 4096;
const blocksMax = 6;
const names = ['x-a', 'user-agent', 'content-type', 'te', 'grpc-timeout', 'x-long', 'cookie', 'accept'];
/** With these fields in front a block is a valid request, and nghttp2 reports its other fields. */
const request = raw.headerBlock([
  [':method', 'GET'],
  [':scheme', 'http'],
  [':path', '/'],
  [':authority', 'a'],
]);

/** Returns the position after the table size updates at the start of a block. */
function afterUpdates(block: Uint8Array): number {
  let at = 0;
  while (at < block.length && ((block[at] as number) & 0xe0) === 0x20) {
    const isLong = (block[at++] as number) === 0x3f;
    while (isLong && at < block.length && (block[at++] as number) >= 0x80);
  }
  return at;
}

function asRequest(block: Uint8Array): Uint8Array {
  const at = afterUpdates(block);
  return concatBytes([block.subarray(0, at), request, block.subarray(at)]);
}

function textOf(random: Random): string {
  const length = nextBelow(random, nextBelow(random, 5) === 0 ? 300 : 20);
  return Array.from({ length }, () => String.fromCharCode(0x21 + nextBelow(random, 94))).join('');
}

function randomBlocks(random: Random): Uint8Array {
  const encoder = new HpackEncoder();
  const blocks = Array.from({ length: 1 + nextBelow(random, 4) }, () => {
    if (nextBelow(random, 4) === 0) encoder.setPeerTableSize(nextBelow(random, 3) * 100);
    encoder.begin();
    for (let count = nextBelow(random, 6); count > 0; count--) {
      const name = names[nextBelow(random, names.length)] as string;
      if (nextBelow(random, 3) === 0) encoder.addLiteral(name, textOf(random));
      else encoder.addIndexed(name, nextBelow(random, 2) === 0 ? 'again' : textOf(random));
    }
    return encoder.end().slice();
  });
  return joinParts(blocks);
}

/** Inserts a field of any form at a random position. */
function withField(input: Uint8Array, random: Random): Uint8Array {
  const blocks = splitParts(input);
  const at = nextBelow(random, blocks.length + 1);
  const block = blocks[at] ?? new Uint8Array(0);
  const target = new Uint8Array(800);
  const forms = [
    { bits: 7, pattern: 0x80, texts: 0 },
    { bits: 6, pattern: 0x40, texts: 1 },
    { bits: 4, pattern: 0, texts: 1 },
    { bits: 4, pattern: 0x10, texts: 1 },
    { bits: 5, pattern: 0x20, texts: 0 },
  ];
  const form = forms[nextBelow(random, forms.length)] as (typeof forms)[number];
  const indexes = [0, 1, nextBelow(random, 70), 61, 62, 63, nextBelow(random, 5000), 4096, 4097];
  const index = indexes[nextBelow(random, indexes.length)] as number;
  let end = writeHpackInteger(index, form.bits, form.pattern, target, 0);
  if (form.texts > 0 && index === 0)
    end = writeHpackText(names[nextBelow(random, names.length)] as string, target, end);
  if (form.texts > 0) end = writeHpackText(textOf(random), target, end);
  const position = nextBelow(random, 2) === 0 ? 0 : nextBelow(random, block.length + 1);
  blocks[at] = concatBytes([block.subarray(0, position), target.subarray(0, end), block.subarray(position)]);
  return joinParts(blocks);
}

interface Decoded {
  readonly lists: string[][];
  readonly failed: boolean;
}

function decodeBlocks(blocks: readonly Uint8Array[]): Decoded {
  const decoder = new HpackDecoder(tableBytes, 1_000_000);
  const lists: string[][] = [];
  for (const block of blocks) {
    const fields: HeaderField[] = [];
    const count = decoder.decode(block, 0, block.length, fields);
    if (count < 0) return { lists, failed: true };
    lists.push(fields.slice(0, count).flatMap(({ name, value }) => [name, value]));
    verify(decoder.table.sizeMax <= tableBytes, 'the table exceeds its limit');
  }
  return { lists, failed: false };
}

/** nghttp2 omits fields that HTTP forbids. It also validates the host. */
function isForbidden(name: string, value: string): boolean {
  if (name === 'host') return true;
  return !/^:?[!#$%&'*+\-.^_`|~0-9a-z]+$/.test(name) || /[^\t\x20-\x7e\x80-\xff]|^[\t ]|[\t ]$/.test(value);
}

function isSameExceptForbidden(mine: readonly string[], theirs: readonly string[]): boolean {
  let next = 0;
  for (let i = 0; i < mine.length; i += 2) {
    if (mine[i] === theirs[next] && mine[i + 1] === theirs[next + 1]) next += 2;
    else if (!isForbidden(mine[i] as string, mine[i + 1] as string)) return false;
  }
  return next === theirs.length;
}

function checkRoundTrip(lists: readonly (readonly string[])[]): void {
  const encoder = new HpackEncoder();
  const blocks = lists.map((list) => {
    encoder.begin();
    for (let i = 0; i < list.length; i += 2) {
      const [name, value] = [list[i] as string, list[i + 1] as string];
      if (i % 3 === 0) encoder.addLiteral(name, value);
      else encoder.addIndexed(name, value);
    }
    return encoder.end().slice();
  });
  const again = decodeBlocks(blocks);
  verify(JSON.stringify(again.lists) === JSON.stringify(lists), 'other fields after writing and reading them');
}

export const hpackTarget: Target = {
  name: 'hpack',
  coveredPaths: ['/transport/src/hpack/'],
  inputBytesMax: 3000,
  testRuns: 3000,
  dictionary: [utf8ToBytes('a'), Uint8Array.of(0x3f, 0xe1, 0x1f), Uint8Array.of(0x20), Uint8Array.of(0xff, 0x80, 0x80)],
  async seeds(random) {
    return Array.from({ length: 16 }, () => randomBlocks(random));
  },
  mutate: withField,
  async run(input) {
    const blocks = splitParts(input).slice(0, blocksMax).map(asRequest);
    const ours = decodeBlocks(blocks);
    const theirs = await nghttp2Headers(blocks);
    verify(ours.failed === theirs.failed, `${ours.failed ? 'rejected' : 'accepted'}, unlike nghttp2`);
    for (const [i, list] of theirs.lists) {
      const ownList = ours.lists[i];
      verify(ownList !== undefined, `block ${i} is rejected, nghttp2 accepts it`);
      verify(isSameExceptForbidden(ownList, list), `block ${i}: ${ownList} instead of ${list}`);
    }
    checkRoundTrip(ours.lists);
    return `${ours.failed ? 'rejected' : 'ok'} ${ours.lists.length}, reported ${theirs.lists.size}`;
  },
};
