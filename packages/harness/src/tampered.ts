import assert from 'node:assert/strict';

const pageSizeAt = 24;
/** The place of Quorate's stamp in a meta page. */
const [stampStart, stampEnd] = [80, 104];

/**
 * Returns a database file in which a text is replaced by one of the same length. The file has no checksums, like one of
 * etcd, so only a comparison with other members shows the change.
 */
export function tampered(database: Uint8Array, text: string, replacement: string): Buffer {
  const content = Buffer.from(database).toString('latin1');
  assert.ok(content.includes(text), `the database lacks ${text}`);
  const bytes = Buffer.from(content.replaceAll(text, replacement), 'latin1');
  for (const page of [0, bytes.readUInt32LE(pageSizeAt)]) bytes.fill(0, page + stampStart, page + stampEnd);
  return bytes;
}
