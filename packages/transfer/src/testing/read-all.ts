import { utf8ToBytes } from '@quorate/base';
import { type KeyRecord, type ReadOptions, readRecords, Warnings } from '../index.ts';

/** Reads a file that arrives in chunks. */
export async function readAll(
  file: string | Uint8Array,
  { chunkBytes = 65_536, ...options }: ReadOptions & { readonly chunkBytes?: number } = {},
): Promise<{ readonly records: KeyRecord[]; readonly warnings: string[] }> {
  const bytes = typeof file === 'string' ? utf8ToBytes(file) : file;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let start = 0; start < bytes.length; start += chunkBytes) yield bytes.subarray(start, start + chunkBytes);
  }
  const warnings = new Warnings();
  const records: KeyRecord[] = [];
  for await (const record of readRecords(chunks(), warnings, options)) records.push(record);
  return { records, warnings: warnings.messages() };
}
