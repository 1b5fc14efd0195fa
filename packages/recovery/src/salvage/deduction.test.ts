import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { double } from '@quorate/base/testing';
import { type Clues, Deduction, recordsOf } from './deduction.ts';
import { fingerprintOf } from './requests.ts';
import { Steps, type Write } from './steps.ts';
import { compareOf, deleteOf, putOf, revisions, txnOf } from './testing/story.ts';

const { CompareTarget, InternalRaftRequest } = etcdserverpb;

/**
 * @param log has puts as `a=1`, deletions as `a`, and puts that expect a mod revision as `a=1@5`. A request with `?`
 * may have been refused, and the requests with `!` are refused all together or not at all.
 * @param records has `a=1@5` for a creation at revision 5, and `a=1@5+` for an update
 * @returns the possible revisions before the first request, and after each request
 */
async function boundsOf(log: string, records: string, end: number, clues: Partial<Clues> = {}): Promise<string> {
  const steps = new Steps();
  const parse = (list: string) => [...list.matchAll(/(\w)(?:=(\w+))?(?:@(\d+))?(\S?)/g)];
  for (const [index, [, key = '', value, mod, mark]] of parse(log).entries()) {
    const put = putOf(key, value ?? '');
    const compare = compareOf(key, { target: CompareTarget.MOD, modRevision: Number(mod) });
    const plain = value === undefined ? { deleteRange: deleteOf(key) } : { put };
    const request = mod === undefined ? plain : { txn: txnOf([compare], [{ requestPut: put }]) };
    steps.add(index, InternalRaftRequest.create(request), { isGranted: !mark, rules: '', isAllOrNone: mark === '!' });
  }
  for (const [, key = '', value = '', mod, mark] of parse(records)) {
    const fields = { revision: Number(mod), create: mark ? 2 : Number(mod), version: mark ? 2 : 1, lease: 0n };
    steps.keyOf(key).records.push({ ...fields, fingerprint: fingerprintOf(putOf(key, value)) });
  }
  // By default, each record may be lost.
  const usual = { gaps: [revisions(2, end)], finished: 0, scheduled: 0, lastForeign: 1, end: revisions(end) };
  const deduction = new Deduction(steps, { ...usual, ...clues });
  return deduction
    .run(() => undefined)
    .then(
      () =>
        Array.from({ length: steps.all.length + 1 }, (_, number) => deduction.bounds.after(number))
          .map(({ first, last }) => (first === last ? first : `${first}-${last}`))
          .join(' '),
      (error: { code: string }) => error.code,
    );
}

const wrong = 'salvage/wrong-route';
type Row = readonly [expected: string, ...given: Parameters<typeof boundsOf>];

const rules: Record<string, readonly Row[]> = {
  'each request makes one revision or none': [
    ['8 9 10', 'a=1 b=1', '', 10],
    ['8-10 9-10 10', 'a=1? b=1?', '', 10],
    ['7-8 8-9 8-9 9-10 10', 'a=1 a=2@1 b=1 c', '', 10],
    ['9-10 9-10 10', 'a b', '', 10, { lastForeign: 9 }],
    [wrong, 'a=1 b=1', '', 10, { lastForeign: 9 }],
  ],
  'a record whose value no request has is older than the log': [
    ['9-10 9-10 10', 'a=1? b=1?', 'a=0@9', 10],
    [wrong, 'a=1 b=1', 'a=0@9', 10],
    [wrong, 'a=1 b=1', 'b=1@9', 10],
  ],
  'a record that is newer than the log shows the revision of the only request with its value': [
    ['7 8 9 9 10', 'a=1 b=1? c d=1', 'a=1@8 b=1@9', 10],
    ['7 8 8 9 10', 'a=1 c b=1? d=1', 'a=1@8 b=1@9', 10],
  ],
  'the second update with a unique value is newer than the log, but a repeated creation proves nothing': [
    ['8 9 10 10', 'a=1@3 b=1@4 c', 'a=1@9+ b=1@10+', 10],
    ['7-10 8-10 9-10 10', 'a=1@0 b=1@0 c', 'a=1@9 b=1@10', 10],
    ['8 9 10 10', 'a=1? b=1? c', 'a=1@9 b=1@10', 10],
  ],
  'a record counts as new if a request with its value is exactly where its revision predicts': [
    ['8 9 10', 'a=1@0 b=1@0', 'a=1@9 b=1@10', 10],
    ['9-11 10-11 11', 'a=1@0 b=1@0', 'a=1@9 b=1@10', 11],
  ],
  'a put has failed if its record is neither there, nor lost, nor replaced before the compaction': [
    ['9 9 10', 'a=1? b=1', 'b=1@10', 10, { gaps: [] }],
    ['8-9 9 10', 'a=1? b=1', 'b=1@10', 10, { gaps: [revisions(9)] }],
    ['8-9 9 10', 'a=1? a=2', 'a=2@10', 10, { gaps: [], finished: 10, scheduled: 10 }],
    ['9 9 10', 'a=1? a=2', 'a=2@10', 10, { gaps: [], finished: 9, scheduled: 9 }],
  ],
  'a transaction that has succeeded shows the revision of the put before it': [
    ['6 7 8 8 9 10', 'c=1 a=1 b a=2@8 d=1', 'a=2@9+', 10],
    ['5-6 6-7 7 8 9 10', 'c=1 b a=1 a=2@8 d=1', 'a=2@9+', 10],
  ],
  'one put of a group shows that no request of the group was refused': [
    ['7 8 9 10', 'a=1 b=1! c=1!', 'c=1@10', 10],
    ['7-8 8-9 9 10', 'a=1 b=1? c=1!', 'c=1@10', 10],
  ],
};

for (const [name, rows] of Object.entries(rules))
  test(`the deduction knows that ${name}`, async () => {
    const found = await Promise.all(rows.map(([, ...given]) => boundsOf(...given)));
    assert.deepEqual(
      found,
      rows.map(([expected]) => expected),
    );
  });

test('a search looks at no more than 64 records of a key', () => {
  const records = Array.from({ length: 70 }, (_, i) => ({ revision: i + 1, fingerprint: i % 2 }));
  const write = double<Write>({ key: { records }, fingerprint: 1 });
  assert.deepEqual(
    [66, 67].map((last) => recordsOf(write, revisions(3, last))?.length),
    [32, undefined],
  );
});

test('a search looks at no more than 64 writes of a key, and then refutes no record', async () => {
  // Each put of `a` expects a later revision than its record has, so no write can have made that record.
  const boundsAfter = (count: number) =>
    boundsOf(`b=1? c=1? d ${'a=1@200 '.repeat(count)}e`, 'b=1@9 c=1@10 a=1@11', 11);
  assert.equal(await boundsAfter(64), wrong);
  assert.notEqual(await boundsAfter(65), wrong);
});
