import { createHash } from 'node:crypto';
import { decodeSnapshotFile, type Snapshot } from '@quorate/storage';
import { type Target, verify } from '../engine/target.ts';
import { bboltTarget, pairsOfValidDatabase } from './bbolt.ts';
import { type FileCheckResult, fileCheck, fileCheckMissing } from './file-check.ts';
import { snapTarget } from './snap.ts';
import { filesOf, walTarget } from './wal.ts';
import { type ReferenceContent, readReference, segmentPattern } from './wal-reference.ts';

/*
 * Reads the same inputs with etcd's own packages. The log is compared with the reference reader, which target `wal`
 * compares with our reader. When both accept a file, they must read the same content. Our readers reject what etcd
 * rejects. They also reject protobuf groups, numbers above 2^53, unknown entry types, and a log whose second segment is
 * missing.
 */

export const walEtcdTarget: Target = {
  ...walTarget,
  name: 'wal-etcd',
  testRuns: 300,
  missing: fileCheckMissing,
  async run(input) {
    const files = filesOf(input).filter(({ name }) => segmentPattern.test(name));
    const ownResult = readReference(files);
    const etcdResult = await fileCheck().run(files, (folder) => `wal ${folder} 0 0`);
    const isAccepted =
      (ownResult.error === undefined || ownResult.error === 'wal/unexpected-eof') && ownResult.hasSnapshot;
    if (etcdResult.error !== '') {
      verify(!isAccepted, `accepted, etcd rejects it: ${etcdResult.error}`);
      return 'both reject';
    }
    if (!isAccepted) return `only Quorate rejects: ${ownResult.error ?? 'no snapshot'}`;
    compareLogs(etcdResult, ownResult);
    return 'both accept';
  },
};

function compareLogs(etcdResult: FileCheckResult, { entries, hardState }: ReferenceContent): void {
  const digest = createHash('sha256');
  for (const { term, index, type, data } of entries)
    digest.update(`${term} ${index} ${type} ${data.length}\n`).update(data);
  verify(etcdResult.entries === entries.length, `${entries.length} entries, etcd reads ${etcdResult.entries}`);
  verify(etcdResult.digest === digest.digest('hex'), 'etcd reads other entries');
  const { term, vote, commit } = hardState;
  const isSame = etcdResult.term === term && etcdResult.vote === String(vote) && etcdResult.commit === commit;
  verify(isSame, 'etcd reads another hard state');
}

export const snapEtcdTarget: Target = {
  ...snapTarget,
  name: 'snap-etcd',
  testRuns: 300,
  missing: fileCheckMissing,
  async run(input) {
    let ownResult: Snapshot | undefined;
    try {
      ownResult = decodeSnapshotFile(input);
    } catch {
      // The target `snap` checks the error.
    }
    const file = { name: 'a.snap', bytes: input };
    const etcdResult = await fileCheck().run([file], (folder) => `snap ${folder}/a.snap`);
    if (etcdResult.error !== '') {
      verify(ownResult === undefined, `accepted, etcd rejects it: ${etcdResult.error}`);
      return 'both reject';
    }
    if (ownResult === undefined) return 'only Quorate rejects';
    const { index, term } = ownResult.metadata;
    verify(etcdResult.index === index && etcdResult.term === term, 'etcd reads another index or term');
    verify(etcdResult.digest === createHash('sha256').update(ownResult.data).digest('hex'), 'etcd reads other data');
    return 'both accept';
  },
};

export const bboltEtcdTarget: Target = {
  ...bboltTarget,
  name: 'bbolt-etcd',
  testRuns: 300,
  missing: fileCheckMissing,
  async run(input) {
    // For damaged files bbolt may run forever.
    const pairs = await pairsOfValidDatabase(input);
    if (pairs === undefined) return 'damaged';
    const file = { name: 'db', bytes: input };
    const etcdResult = await fileCheck().run([file], (folder) => `bbolt ${folder}/db`);
    // The next commit repairs a torn meta page. Only bbolt's check reports it.
    if (/Page expected to be: [01],|page [01]: has unexpected/.test(etcdResult.error)) return 'torn meta page';
    verify(etcdResult.error === '', `valid, but bbolt reports: ${etcdResult.error}`);
    verify(etcdResult.entries === pairs, `${pairs} pairs, bbolt finds ${etcdResult.entries}`);
    return 'valid';
  },
};
