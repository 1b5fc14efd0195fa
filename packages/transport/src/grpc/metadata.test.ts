import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeaderField } from '../hpack/header-field.ts';
import { Metadata } from './metadata.ts';

const metadataOf = (...entries: [string, string][]) =>
  new Metadata(entries.map(([name, value]) => new HeaderField(name, value)));

test('metadata keeps the order of its values, and lists no pseudo-headers', () => {
  const pseudo = ['method', 'scheme', 'path', 'authority', 'status'].map((name): [string, string] => [
    `:${name}`,
    name,
  ]);
  const regular = [...Object.entries({ a: '1', te: 'trailers', 'content-type': 'b' }), ...Object.entries({ a: '2' })];
  const metadata = metadataOf(...pseudo, ...regular);
  assert.deepEqual(metadata.entries(), regular);
  assert.deepEqual([metadata.get('a'), metadata.get(':path'), metadata.get('c')], ['1', 'path', undefined]);
  assert.deepEqual([metadata.getAll('a'), metadata.getAll('c')], [['1', '2'], []]);
});
