import { concatBytes, utf8ToBytes } from '@quorate/base';
import type { WatchedDisk } from '../../testing/watched-disk.ts';
import { encodeWalMetadata, encodeWalSnapshot } from '../raft-codec.ts';
import { RecordEncoder, RecordType } from '../record-encoder.ts';
import { segmentName } from '../segment-name.ts';
import type { Entry, HardState } from '../types.ts';

export const directory = '/member/wal';
export const metadata = { nodeId: 1n, clusterId: 2n };

export const entryOf = (index: number, term = 2, bytes = 20): Entry => ({
  index,
  term,
  type: 0,
  data: utf8ToBytes(`${index}/${term}`.padEnd(bytes, '.')),
});

export const entriesText = (entries: readonly Entry[]): string =>
  entries.map(({ index, term }) => `E${index}${term === 2 ? '' : `/${term}`}`).join(' ');

export const stateText = (state: HardState | undefined): string =>
  state === undefined ? 'no state' : `H${state.term}/${state.commit}`;

function encode(encoder: RecordEncoder, word: string): void {
  const [first = 0, second = 2] = word.slice(1).split('/').map(Number);
  if (word === 'sync') encoder.crcRecord();
  else if (word === 'garbage') encoder.record(RecordType.entry, Uint8Array.of(0x22, 9));
  else if (word[0] === 'E') encoder.entry(entryOf(first, second));
  else if (word[0] === 'H') encoder.state({ term: first, vote: 1n, commit: second });
  else if (word[0] === 'S') encoder.record(RecordType.snapshot, encodeWalSnapshot({ index: first, term: second }));
  else if (word[0] === 'T') encoder.record(first, Uint8Array.of(8, 1));
  else if (word[0] === 'M')
    encoder.record(RecordType.metadata, encodeWalMetadata({ nodeId: BigInt(first), clusterId: BigInt(second) }));
  else encoder.entry(entryOf(99));
}

/**
 * Writes a log after the usual first records. The words of the script are:
 *
 *     E5  E5/3   an entry of term 2 or 3           sync      a sync mark
 *     H3/5       a hard state: term and commit     rot       a record with a flipped bit
 *     S5/3       a snapshot: index and term        hole      a record that has become zeros
 *     M1/2       metadata: node and cluster        x         the record after a hole, which no reader can check
 *     T9         a record of this type             torn      the first half of a record
 *     |5         a segment that begins at index 5  garbage   an intact record that is no entry
 *
 * A segment after `|` begins with the metadata `M1/2`, unless its script begins with other metadata.
 * @returns the paths of the segments
 */
export async function writeScript(disk: WatchedDisk, script: string): Promise<string[]> {
  const encoder = new RecordEncoder(0);
  const paths: string[] = [];
  for (const [sequence, part] of `0 S0/0 ${script}`.split('|').entries()) {
    const [index, ...words] = part.split(' ').filter((word) => word !== '');
    const records = ['sync', ...(words[0]?.[0] === 'M' ? [] : ['M1/2']), ...words].map((word) => {
      encode(encoder, word);
      const slab = encoder.takeSlab();
      const bytes = Uint8Array.from(slab.bytes.subarray(0, word === 'torn' ? slab.length / 2 : slab.length));
      encoder.recycle(slab);
      if (word === 'rot') bytes[30] = (bytes[30] as number) ^ 1;
      return word === 'hole' ? bytes.fill(0) : bytes;
    });
    paths.push(`${directory}/${segmentName(sequence, Number(index))}`);
    await disk.put(paths[sequence] as string, concatBytes(records));
  }
  return paths;
}
