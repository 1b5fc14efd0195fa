import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { layoutOf } from '@quorate/storage';
import type { DatabaseOverview } from '../directory/database-overview.ts';
import type { Contents } from '../directory/read-contents.ts';
import type { Work } from '../directory/recovery-file.ts';
import type { SalvageResult } from '../salvage/salvage.ts';
import type { Copy, Findings, OtherMember } from './findings.ts';
import { copy, damaged, gone, listOf, member, plan, running, urlOf } from './testing/findings.ts';

type Given = readonly [own: Copy, others?: readonly OtherMember[], more?: Partial<Findings>];

/** Describes the work of a plan, without what is false or missing, and then its texts. */
function textOf(...[own, others = [], more]: Given): string {
  const verdict = plan(own, others, more);
  if (verdict.kind !== 'plan')
    return `${verdict.kind === 'refused' && verdict.mayPass ? 'for now ' : ''}${verdict.text}`;
  const { work, heals, leavesFiles, replacement: seat } = verdict;
  const { kind, join: _, beginning: _beginning, ...fields }: Record<string, unknown> = { ...work, heals, leavesFiles };
  const role = seat && {
    removes: seat.removedId,
    becomes: seat.added?.id,
    learner: seat.isLearner,
    promotes: seat.promotes,
  };
  const words = Object.entries({ ...fields, ...role, via: seat?.clientUrls }).flatMap(([name, value]) =>
    value ? (value === true ? name : `${name}=${(value as { root?: string }).root ?? value}`) : [],
  );
  return `${[kind, ...words].join(' ')}: ${[verdict.summary, ...verdict.losses].join(' | ')}`;
}

const single = (contents: Partial<Contents> = {}, state?: Copy['state']) =>
  copy({ members: listOf(1), ...contents }, state);
const elsewhere = (one: Copy): Copy => ({ ...one, layout: layoutOf('/old') });
const keep = (one: Copy, kind: 'directory' | 'snapshot' = 'directory') => ({
  choice: { kind, text: one.layout.root, copy: one },
});
const keepOwn = (own: Copy, others: OtherMember[] = []): Given => [own, others, keep(own)];
const keepCluster = { choice: { kind: 'cluster', text: '', url: urlOf(2) } } as const;
const damageIn = (place: 'log' | 'database') => ({ kind: 'unusable', place, text: 'bad' }) as const;
const marked = (hasLog: boolean) => ({ kind: 'damaged', damage: damageIn('log'), hasLog }) as const;
const interrupted = (program: 'recover' | 'restore' | 'autopilot', work?: Work): Copy['state'] => ({
  kind: 'incomplete',
  program,
  error: new CodedError('', ''),
  ...(work && { progress: { work, keep: '/data', timeMs: 1, isSetAside: true } }),
});
const empty = copy(
  { ids: undefined, database: undefined, last: undefined, members: [], hasWrites: false },
  { kind: 'empty' },
);
const healable = { ...damageIn('database'), space: { databaseBytes: 3, logBytes: 0 } };
const leader = (more = {}) => running(2, { hasMajority: true, members: listOf(3), ...more });
const instance = (id: string) => ({ instance: { origin: 'founded', id } }) as const;
const salvage = double<SalvageResult>({
  keys: 2,
  losses: ['loss'],
  highestRevision: 9,
  lastRecordRevision: 8,
  layout: layoutOf('/s'),
});
const forcing = { kind: 'continue', rebuilds: false, forces: true } as const;
const lostDatabase = single({ damage: damageIn('database'), database: undefined });
const loneDatabase = { damage: damageIn('log'), last: undefined };
const unstarted = (more = {}) => member(8, { name: '', clientUrls: [], peerUrls: [urlOf(1)], ...more });
const withList = (...members: ReturnType<typeof member>[]) => [leader({ members })];
const movedSelf = member(1, { peerUrls: ['http://old'] });

const rows: readonly (readonly [string, Given, RegExp])[] = [
  ['leaves a usable single member alone', [single()], /^needless: The files are usable/],
  [
    'only heals what a start would heal',
    [{ ...single(), healable }],
    /^continue heals leavesFiles: heal .* by itself$/,
  ],
  [
    'names an ambiguous bit',
    [{ ...single(), healable: { ...healable, ambiguousPages: [4] } }],
    /^continue heals leavesFiles: heal [^,]* \| The plan restores one flipped bit in page 4/,
  ],
  [
    'raises the revision of a single member whose healing cuts its log',
    [{ ...single({ isLogCut: true }), healable }],
    /^continue forces revision=1000000005 heals: heal the files, continue .* \| The last write .* \| The revision jumps/,
  ],
  ['accepts a cut log that needs no healing', [single({ isLogCut: true })], /^needless/],
  [
    'accepts a cut log beside other members',
    [{ ...copy({ isLogCut: true }), healable }, [leader()]],
    /^continue heals leaves/,
  ],
  [
    'does not heal files that it replaces',
    [{ ...single(), healable }, [], keep(elsewhere(single()))],
    /^continue source=\/old forces revision=\d+: /,
  ],
  [
    'does not heal files that it restores',
    [{ ...single(), healable }, [], keep(elsewhere(single()), 'snapshot')],
    /^restore \S+ \S+: /,
  ],
  [
    'clears a mark against usable files',
    keepOwn(single({}, marked(true))),
    /^continue: let this member use its files again$/,
  ],
  [
    'warns before marked files complete a majority',
    keepOwn(copy({ members: listOf(3) }, interrupted('autopilot')), [running(2, { members: listOf(3) })]),
    /^continue: let .* \| If the running members have the wrong data/,
  ],
  [
    'moves a single member without a jump',
    [single({ members: [movedSelf] }), [{ ...gone(1), url: 'http://old' }]],
    /^continue forces peerUrls=http:\/\/m1:2380: .* m1 moves from http:\/\/old to .* only http:\/\/old has/,
  ],
  [
    'jumps if earlier files had more',
    [single({ members: [movedSelf] }), [], { earlierRevision: 6 }],
    /^continue forces peerUrls=\S+ revision=1000000006: /,
  ],
  ['jumps if another member is known', [single({ members: [movedSelf] }), [gone(2)]], /revision=1000000005/],
  [
    'jumps if the list has another member',
    [copy({ members: listOf(2) })],
    /^continue forces revision=1000000005: [^|]*data \| [^|]*\| The data also lists m2[^|]*$/,
  ],
  [
    'jumps if the log may lack entries',
    keepOwn(single({ mayLackEntries: true })),
    /revision=1000000005: .* may lack writes/,
  ],
  [
    'jumps above a running member',
    keepOwn(copy(), [running(2, { revision: 70 })]),
    /revision=1000000070: .* only m2 has are lost\.$/,
  ],
  [
    'names no loss for a member with an older log',
    [copy(), [running(2, { last: { index: 9, term: 2 } })]],
    /the only one of the cluster \| The revision jumps [^|]*\| The new cluster replaces [^|]*\| If etcd runs on m2[^|]*$/,
  ],
  [
    'starts no cluster beside another history that serves',
    keepOwn(copy(), [leader({ objection: 'other', last: { index: 1, term: 1 } })]),
    /^refused: A cluster runs with a majority.* Stop m2 first/,
  ],
  [
    'waits for a member that may run',
    [copy(), [{ ...gone(2), kind: 'unclear' } as OtherMember]],
    /^refused: m2 may still run/,
  ],
  [
    'overrides that doubt by choice',
    keepOwn(copy(), [{ ...gone(2), kind: 'unclear' } as OtherMember]),
    /m2 may only be cut off/,
  ],
  ['refuses files without keys', [copy({ hasWrites: false })], /^refused: \/data has no keys/],
  ['accepts chosen files without keys that had a leader', keepOwn(copy({ hasWrites: false })), /^continue forces/],
  [
    'refuses chosen files that had no leader',
    keepOwn(copy({ hasWrites: false, last: { index: 3, term: 1 } })),
    /has no keys/,
  ],
  [
    'refuses an incomplete source',
    [single(), [], keep(elsewhere(single({}, interrupted('restore'))))],
    /^refused: \/old is incomplete/,
  ],
  [
    'names what the own files lose to another directory',
    [single(), [], keep(elsewhere(single()))],
    /\| Writes that only \/data has are lost\. \| The revision .* \| The present files in \/data are set aside\.$/,
  ],
  [
    'names no such loss for an empty directory',
    [empty, [], keep(elsewhere(single()))],
    /in \/old \| The revision [^|]*$/,
  ],
  [
    'rebuilds the database of another directory from its whole log',
    [empty, [], keep(elsewhere(single({ damage: damageIn('database'), hasWholeLog: true })))],
    /^continue source=\/old rebuilds forces revision=\d+: continue with a database that is rebuilt/,
  ],
  [
    'asks for a salvage without a whole log',
    [empty, [], keep(elsewhere(lostDatabase))],
    /^refused: \/old needs a salvage/,
  ],
  [
    'asks for a salvage of the own files',
    [single({ damage: damageIn('database'), hasWholeLog: true })],
    /\/data needs a salvage/,
  ],
  ['asks for a salvage of a damaged log', [single(loneDatabase, marked(true))], /needs a salvage/],
  ['asks for a salvage on request', [single({ hasWrites: false }), [], { wantsSalvage: true }], /needs a salvage/],
  ['passes on why no salvage exists', [lostDatabase, [], { salvage: 'no room' }], /^refused: no room$/],
  [
    'refuses a salvage without keys',
    [lostDatabase, [], { salvage: double({ keys: 0 }) }],
    /^refused: No key in \/data/,
  ],
  [
    'restores a salvage',
    [lostDatabase, [], { salvage, earlierRevision: 20 }],
    /^restore source=\/s revisionBump=1000000012 isSalvage: .* the 2 keys .* \| loss \| The revision jumps to 1000000020[^|]*$/,
  ],
  [
    'salvages beside a member with damaged files on request',
    [
      lostDatabase,
      [{ ...gone(2), kind: 'waiting', hasDamagedFiles: true } as OtherMember, gone(3)],
      { salvage, wantsSalvage: true },
    ],
    /^restore .* serve a second cluster/,
  ],
  ['refuses a salvage beside a majority', [damaged, [leader()], { wantsSalvage: true }], /it needs no salvage/],
  [
    'writes a salvage elsewhere',
    [single(), [], { salvage, outputPath: '/new' }],
    /isSalvage leavesFiles: write \/new, .*read all keys again\.$/,
  ],
  [
    'warns that such a directory is a second cluster',
    [copy(), [], { salvage, outputPath: '/new', ...keepCluster }],
    /is a second cluster/,
  ],
  [
    'salvages the chosen directory to elsewhere',
    [single(), [], { outputPath: '/new', ...keep(elsewhere(single())) }],
    /^refused: \/old needs a salvage/,
  ],
  [
    'restores a database that has lost its log',
    [single({ ...loneDatabase, database: { revision: 5, hasChecksums: false } as DatabaseOverview }, marked(false))],
    /^restore source=\/data revisionBump=1000000000: [^|]* \| Writes after revision 5 .* \| If the log is only elsewhere.* \| No checksums confirm/,
  ],
  [
    'restores an intact snapshot without further doubts',
    [
      empty,
      [gone(2)],
      keep(elsewhere(single({ database: { revision: 5, hasChecksums: false } as DatabaseOverview })), 'snapshot'),
    ],
    /\| Writes after revision 5 are lost\. \| The revision jumps to 1000000005[^|]* \| Writes that only [^|]*$/,
  ],
  ['refuses a damaged snapshot', [empty, [], keep(elsewhere(lostDatabase), 'snapshot')], /is damaged.*add --salvage/],
  [
    'salvages a damaged snapshot on request',
    [empty, [], { ...keep(elsewhere(lostDatabase), 'snapshot'), wantsSalvage: true }],
    /needs a salvage/,
  ],
  ['refuses an empty snapshot', [empty, [], keep(elsewhere(empty), 'snapshot')], /is no usable database: it is empty/],
  ['restores the database of a removed member', keepOwn(copy({ members: [member(2)] })), /^restore source=\/data/],
  [
    'refuses a directory without a database or a log',
    [empty, [], keep(elsewhere({ ...empty, contents: { ...empty.contents, hasWrites: true } }))],
    /is lost, and the log cannot/,
  ],
  ['refuses an empty directory without a cluster', [empty, [gone(2)]], /^refused: \/data has no data/],
  ['leaves the choice about a placed snapshot', [{ ...single(), placedSnapshot: 'placed' }], /^refused: placed$/],
  [
    'replaces a placed snapshot on request',
    [{ ...copy(), placedSnapshot: 'placed' }, [leader()], { replaces: true }],
    /^rejoin/,
  ],
  [
    'lists each usable copy and each cluster once',
    [
      copy(),
      [leader(), running(3)],
      { compared: [elsewhere(single({ database: undefined, hasWholeLog: true })), damaged], earlierCopies: ['/aside'] },
    ],
    /flags:\n {2}--keep=\/data continues.*\n {2}--keep=\/old continues.*\n {2}--keep=http:\/\/m2:2380 joins that cluster\n {2}--keep=FILE/,
  ],
  [
    'offers earlier copies for an incomplete directory',
    [copy({}, interrupted('recover')), [], { earlierCopies: ['/aside'] }],
    /cannot finish it.*--keep=\/aside/s,
  ],
  ['does not join with an unfinished restore', [copy({}, interrupted('restore')), [leader()]], /cannot finish it/],
  ['joins after an unfinished repair', [copy({}, interrupted('autopilot')), [leader()]], /^rejoin removes=1/],
  [
    'asks between two instances',
    [copy(), [leader(instance('a')), running(3, instance('a')), running(4, instance('b'))]],
    /two histories/,
  ],
  ['asks between two cluster ids', [copy(), [leader(), running(3, { clusterId: 8n })]], /two histories/],
  [
    'ignores a stray member beside a majority',
    [copy(), [leader(instance('a')), running(3, { objection: 'x' })]],
    /^needless: .* belongs to it/,
  ],
  ['waits for a chosen member', [copy(), [gone(2)], keepCluster], /^for now refused: No member with data responds/],
  [
    'refuses a chosen cluster without a majority',
    [copy(), [running(2)], keepCluster],
    /^refused: The cluster at \S+ has no majority/,
  ],
  [
    'finishes a rejoin beside a majority',
    [copy({}, interrupted('recover', { kind: 'rejoin' } as Work)), [leader()]],
    /^rejoin: finish/,
  ],
  [
    'finishes work that forces nothing',
    [copy({}, interrupted('recover', { ...forcing, forces: false })), [leader()]],
    /^continue: finish/,
  ],
  [
    'does not force a directory against its own cluster',
    keepOwn(copy({}, interrupted('recover', forcing)), [leader()]),
    /has a majority now/,
  ],
  [
    'forces it against another history',
    keepOwn(copy({}, interrupted('recover', forcing)), [running(2, { objection: 'x' })]),
    /^continue forces: finish/,
  ],
  [
    'does not force it while another history serves',
    keepOwn(copy({}, interrupted('recover', forcing)), [leader({ objection: 'x' })]),
    /^refused: .* Stop m2 first/,
  ],
  [
    'drops interrupted work for another choice',
    [copy({}, interrupted('recover', forcing)), [leader()], keepCluster],
    /^rejoin/,
  ],
  [
    'replaces a damaged member through the voters that respond',
    [damaged, [leader()]],
    /^rejoin removes=1 learner promotes via=c2: set the files of this member aside, and join .* in place of member 1 .* a learner until it has the data$/,
  ],
  ['replaces a member whose log may lack entries', [copy({ mayLackEntries: true }), [leader()]], /^rejoin removes=1/],
  [
    'adds a removed member again',
    [copy({ members: [member(2)] }), withList(member(2))],
    /^rejoin learner promotes via=c2: .* does not get keys/,
  ],
  [
    'warns before an empty directory joins',
    [empty, [leader()]],
    /^rejoin removes=1 .*: join the cluster .* they become useless\.$/,
  ],
  [
    'leaves a member alone that has its seat',
    [{ ...empty, state: { kind: 'empty', join: double({ seat: { memberId: 1n } }) } }, [leader()], keepCluster],
    /^needless: .* lists this member/,
  ],
  [
    'leaves the change of members to the autopilot',
    [damaged, [leader({ admits: true }), running(3)]],
    /^rejoin: .* The autopilot does that/,
  ],
  [
    'adds a learner itself',
    [damaged, [leader({ admits: true, members: [member(1, { isLearner: true }), member(2)] })]],
    /^rejoin removes=1 learner via/,
  ],
  [
    'removes the former self at another address',
    [damaged, [leader({ admits: true, members: [movedSelf, member(2)] })]],
    /^rejoin removes=1 /,
  ],
  [
    'does not take a member of another history for itself',
    [damaged, [leader({ objection: 'x', members: [movedSelf, member(2)] })], keepCluster],
    /member m1 at http:\/\/old\. That member does not respond/,
  ],
  [
    'does not remove a namesake that responds',
    [damaged, withList(member(1, { peerUrls: [urlOf(2)] }))],
    /That member responds/,
  ],
  [
    'accepts a second member with the default name',
    [damaged, withList(member(2, { name: 'default' })), { name: 'default' }],
    /^rejoin learner/,
  ],
  [
    'asks if the cluster knows another name',
    [damaged, withList(member(1, { name: 'x' }), member(2))],
    /knows this member as x, but/,
  ],
  [
    'accepts another name by choice',
    [damaged, withList(member(1, { name: 'x' }), member(2)), keepCluster],
    /^rejoin removes=1/,
  ],
  [
    'takes the seat of a voter that has never started',
    [damaged, withList(unstarted(), member(2))],
    /^rejoin becomes=8 via=c2: [^|]*2380\) \|/,
  ],
  [
    'promotes such a learner',
    [damaged, withList(unstarted({ isLearner: true }), member(2))],
    /^rejoin becomes=8 learner promotes/,
  ],
  [
    'does not promote it if the member was a learner',
    [copy({ members: [member(1, { isLearner: true })] }), withList(unstarted({ isLearner: true }), member(2))],
    /^rejoin becomes=8 learner via/,
  ],
  [
    'explains why a member joins as a voter',
    [damaged, withList(member(2), member(3), member(4, { isLearner: true }))],
    /^rejoin via=c2: .* It joins as a voter/,
  ],
  [
    'takes the list of the newest member if none confirms a majority',
    [damaged, [running(3, { revision: 4 }), running(2, { members: listOf(3) })]],
    /^rejoin removes=1 learner promotes via=c2,c3: .* at http:\/\/m2:2380 as/,
  ],
];

for (const [name, given, expected] of rows) test(`a recovery ${name}`, () => assert.match(textOf(...given), expected));
