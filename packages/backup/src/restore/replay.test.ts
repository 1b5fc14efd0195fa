import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { mvccpb } from '@quorate/api';
import { type CodedError, latin1ToBytes } from '@quorate/base';
import { parseSegment, type SegmentFile } from '../format/names.ts';
import { addChecksum, RecordWriter } from '../format/records.ts';
import { encodeSegment, joinBlocks } from '../format/segment.ts';
import { segment } from '../testing/named-files.ts';
import { SimulatedSetup } from '../testing/simulated-setup.ts';
import { replay } from './replay.ts';

/** A change is its revision and a letter for its key. A capital letter is a delete. */
const history = '2a 3a 3b 3c 4A 5a 6a 7a';
const otherHistory = '2a 3a 3b 3c 4x 5a 6a 7a';

/** A job has saved the revisions of a history in `(after, last]`. The file has other changes if `content` is given. */
type Saved = readonly [after: number, last: number, history?: string, content?: string];

const newWriter = () => new RecordWriter(async (block) => block);
const changesIn = (text: string, after = 0, last = Infinity) =>
  text.split(' ').filter((change) => Number.parseInt(change, 10) > after && Number.parseInt(change, 10) <= last);

function write(writer: RecordWriter, change: string): number {
  const keyValue = mvccpb.KeyValue.create({ key: latin1ToBytes(change), modRevision: Number.parseInt(change, 10) });
  return writer.change(keyValue, /[A-Z]/.test(change));
}

const sumAt = (text: string, revision: number) =>
  changesIn(text, 0, revision).reduce((sum, change) => addChecksum(sum, write(newWriter(), change)), 77);

/** Stores each change in a block of its own, after a time and a lease. */
async function store({ files }: SimulatedSetup, [after, last, text = history, content]: Saved): Promise<SegmentFile> {
  const blocks: Uint8Array[] = [];
  for (const change of content === undefined ? changesIn(text, after, last) : changesIn(content)) {
    const [writer, revision] = [newWriter(), Number.parseInt(change, 10)];
    writer.time(revision * 1000);
    writer.lease({ id: 1n, ttlSeconds: 5, revision });
    write(writer, change);
    blocks.push(...(await writer.finish()));
  }
  const file = parseSegment(segment(after, last, { lastNumber: files.size })) as SegmentFile;
  const end = { revision: last, sum: sumAt(text, last), raftTerm: 2 };
  files.set(
    file.name,
    encodeSegment({ name: file.name, keys: '', sumBefore: sumAt(text, after), end }, joinBlocks(blocks)),
  );
  return file;
}

async function prepare(t: TestContext, saved: readonly Saved[]) {
  const setup = new SimulatedSetup(t);
  const files: SegmentFile[] = [];
  for (const one of saved) files.push(await store(setup, one));
  return { deps: await setup.deps(), files };
}

/** Returns the visited revisions, or the error with the number of the file that it names. */
async function outcomeOf(t: TestContext, saved: readonly Saved[]): Promise<string> {
  const { deps, files } = await prepare(t, saved);
  const revisions: number[] = [];
  return replay(deps, files, { change: ({ fields }) => void revisions.push(fields.mod) }).then(
    () => revisions.join(''),
    ({ code, message }: CodedError) =>
      `${code} in ${files.findIndex(({ name }) => message.startsWith(name))}:${message.replace(/^.*[:;]/, '')}`,
  );
}

const diverged = (file: number, revision: number) =>
  `backup/diverged in ${file}: the nearest revision before that is ${revision}`;

test('a replay accepts segments only if each continues the history of those before it', async (t) => {
  const cases: Record<string, readonly [expected: string, ...Saved[]]> = {
    'no segments': [''],
    'adjacent segments': ['2333456', [1, 3], [3, 4], [4, 6]],
    'a start after the first revision': ['456', [3, 4], [4, 6]],
    'a segment without changes': ['23334', [1, 3], [3, 3], [3, 4]],
    'overlapping segments': ['2333456', [1, 4], [2, 6]],
    'a segment within the one before': ['23334567', [1, 6], [2, 4], [4, 7]],
    'equal segments': ['23334', [1, 4], [1, 4]],
    'a missing revision': ['backup/damaged in 0: revision 5 follows 3', [1, 5, history, '2a 3a 5a']],
    'a missing first revision': ['backup/damaged in 0: revision 3 follows 1', [1, 3, history, '3a']],
    'a revision out of order': ['backup/damaged in 0: revision 2 follows 3', [1, 3, history, '2a 3a 2a']],
    'a missing segment': ['backup/damaged in 1: revision 5 follows 3', [1, 3], [4, 6]],
    'a missing part of a transaction': [diverged(0, 1), [1, 4, history, '2a 3a 3c 4A']],
    'another key in the first segment': [diverged(0, 3), [3, 5, history, '4x 5a']],
    'an end after the last change, with the right sum': [diverged(0, 1), [1, 3, '2a']],
    'a change after the end': [diverged(1, 1), [1, 2], [2, 2, history, '3a']],
    'a continuation of another history': [diverged(2, 3), [1, 3], [3, 4], [4, 6, otherHistory]],
    'an overlap with another history': [diverged(2, 2), [1, 3], [3, 5], [2, 6, otherHistory]],
    'another history with the same end': [diverged(1, 1), [1, 4], [3, 4, otherHistory]],
    'another history after a segment without changes': [diverged(3, 3), [1, 3], [3, 4], [4, 4], [4, 6, otherHistory]],
    'another history in a segment without changes': [diverged(1, 1), [1, 4], [4, 4, otherHistory]],
  };
  for (const [name, [expected, ...saved]] of Object.entries(cases))
    assert.equal(await outcomeOf(t, saved), expected, name);
});

test('a replay gives each change its kind, its place and its time, and waits for the visitor after each block', async (t) => {
  const { deps, files } = await prepare(t, [[2, 4]]);
  const visits: string[] = [];
  await replay(deps, files, {
    change({ record, isDelete, sub, byMs }) {
      visits.push(`${mvccpb.KeyValue.decode(record).modRevision}.${sub} ${isDelete ? 'delete' : 'put'} ${byMs}`);
    },
    lease: ({ revision }) => void visits.push(`lease ${revision}`),
    async afterBlock() {
      await setImmediate();
      visits.push('end');
    },
  });
  const changes = ['3.0 put 3000', '3.1 put 3000', '3.2 put 3000', '4.0 delete 4000'];
  assert.deepEqual(
    visits,
    changes.flatMap((change) => [`lease ${change[0]}`, change, 'end']),
  );
});
