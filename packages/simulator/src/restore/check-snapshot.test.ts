import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, mvccpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { AppliedEntry } from '../history/history.ts';
import { checkSnapshots, type SavedSnapshot } from './check-snapshot.ts';
import type { DatabaseContent } from './database-content.ts';

const { InternalRaftRequest, LeaseGrantRequest, PutRequest } = etcdserverpb;
const [key, first, second] = ['k', '1', '2'].map(utf8ToBytes) as [Uint8Array, Uint8Array, Uint8Array];

const requests = [
  { leaseGrant: LeaseGrantRequest.create({ id: 7n, ttl: 5 }) },
  { put: PutRequest.create({ key, value: first }) },
  { put: PutRequest.create({ key, value: second }) },
];
const log: AppliedEntry[] = requests.map((request, i) => ({
  index: i + 1,
  term: 1,
  data: InternalRaftRequest.encode(InternalRaftRequest.create(request)).slice(),
}));

function put(main: number, version: number, value: Uint8Array) {
  const keyValue = mvccpb.KeyValue.create({ key, value, createRevision: 2, modRevision: main, version });
  return { main, sub: 0, isTombstone: false, keyValue };
}

const validContent: DatabaseContent = {
  index: 3,
  revision: 3,
  compactRevision: -1,
  finishedCompactRevision: -1,
  records: [put(2, 1, first), put(3, 2, second)],
  leases: new Map([[7n, 5]]),
  users: [],
  isAuthEnabled: false,
  alarms: 0,
  problems: [],
};

function violations(content: Partial<DatabaseContent>, rest: Partial<SavedSnapshot> = {}): string[] {
  const snapshot: SavedSnapshot = {
    member: 'm0.1',
    bytes: new Uint8Array(0),
    revisionMin: 2,
    revisionMax: 3,
    ...rest,
    content: { ...validContent, ...content },
  };
  return checkSnapshots([snapshot], log).map(({ text }) => text);
}

test('a snapshot that equals the log passes, and every difference is reported', () => {
  assert.deepEqual(violations({}), []);
  // The snapshot may end at an earlier entry.
  assert.deepEqual(violations({ index: 2, revision: 2, records: [put(2, 1, first)] }), []);
  const cases: readonly (readonly [name: string, Partial<DatabaseContent>, RegExp])[] = [
    ['a missing last record', { records: [put(2, 1, first)] }, /0 of 1 records of revision 3/],
    ['a missing first record', { records: [put(3, 2, second)] }, /0 of 1 records of revision 2/],
    ['a wrong value', { records: [put(2, 1, first), put(3, 2, first)] }, /record 3\.0 of k differs from the log/],
    ['a revision after the index', { index: 2 }, /the log is at revision 2/],
    ['an index after the log', { index: 4 }, /contains entries up to 4, and 3 were applied/],
    ['a missing lease', { leases: new Map() }, /has 0 leases of 1/],
    ['an unknown lease', { leases: new Map([[8n, 5]]) }, /has lease 8, which does not exist/],
    ['a compaction that the log lacks', { compactRevision: 2 }, /compacted at 2, by the log at -1/],
    ['a problem of the file', { problems: ['page 3: reached twice'] }, /page 3: reached twice/],
  ];
  for (const [name, content, expected] of cases) assert.match(violations(content).join('\n'), expected, name);
});

test('a snapshot contains all revisions from before the request, and none from after the first response', () => {
  assert.match(violations({}, { revisionMin: 4 }).join('\n'), /was requested at revision 4/);
  assert.match(violations({}, { revisionMax: 2 }).join('\n'), /started when the member was at revision 2/);
});
