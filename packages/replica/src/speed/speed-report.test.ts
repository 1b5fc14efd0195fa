import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeReport, encodeReport } from './speed-report.ts';

const id = 0xfedcba9876543210n;
const lastTransfer = { term: 4, count: 2, agoMs: 1_500 };
const report = { id, priority: 0, diskMs: 1.5, loopMs: 0, roundTripsMs: new Map([[id - 1n, 0.25]]), lastTransfer };
const changed = (fields: object) => JSON.stringify({ ...JSON.parse(encodeReport(report)), ...fields });

test('a report is decoded as it was encoded, and unknown fields are ignored', () => {
  for (const one of [report, { ...report, lastTransfer: undefined }])
    assert.deepEqual(decodeReport(encodeReport(one), id), one);
  assert.deepEqual(decodeReport(changed({ later: true }), id), report);
});

test('an invalid report and the report of another member are ignored', () => {
  const fields = [
    ...[{ id: 'a' }, { priority: '1' }, { diskMs: -1 }, { loopMs: undefined }, { loopMs: null }],
    ...[null, { xyz: 1 }, { a: -1 }].map((roundTripsMs) => ({ roundTripsMs })),
    ...[null, {}, { ...lastTransfer, agoMs: -1 }].map((record) => ({ lastTransfer: record })),
  ];
  for (const text of ['', 'null', '[]', '<html>', ...fields.map(changed)])
    assert.equal(decodeReport(text, id), undefined, text);
});
