// Bugs of the checksums and the healing, which the model test of bad disks or a unit test detects.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

const healing = 'healing/heal-directory.ts';
const logTest = 'storage/src/wal/damaged-end.test.ts';
const filesTest = 'simulator/src/disk-model/mixed-files.long.test.ts';
const healingTest = 'server/src/healing/healing.long.test.ts';
const salvageTest = 'server/src/salvage/salvage.long.test.ts';
const plan = 'healing/plan-healing.ts';

export const disks: Mutation[] = [
  {
    name: 'page is not checked',
    why: 'A read returns a damaged value.',
    detectedAt: 19,
    edits: [edit('src/pager.ts', 'this.verify(id, target);', '')],
  },
  {
    name: 'page of a scan is not checked',
    why: 'A start or a defragmentation takes over a damaged value.',
    detectedAt: 19,
    edits: [edit('src/read-ahead-pages.ts', '!pager.isIntact(id, bytes)', 'false')],
  },
  {
    name: 'page of a snapshot is not checked',
    why: 'A saved snapshot has a damaged page.',
    detectedAt: 535,
    edits: [edit('src/image.ts', 'await source.verify(firstId, slots, used);', '')],
  },
  {
    name: 'copy of a defragmentation has no stamp',
    why: 'Damage to the copy gets new checksums.',
    detectedAt: 4,
    edits: [edit('src/compact.ts', 'stamp && new PageChecksums(pageSize, 0)', 'undefined')],
  },
  {
    name: 'digest is not checked',
    why: 'Without the checksum file, a damaged page gets a new checksum.',
    detectedAt: 291,
    edits: [edit('src/load-checksums.ts', 'stamp !== undefined && stamp.digest !== digest', 'false')],
  },
  {
    name: 'damaged checksum record is used',
    why: 'A damaged checksum file names wrong pages or a wrong last entry.',
    test: 'bbolt/src/checksums.test.ts',
    edits: [
      edit('src/checksum-records.ts', 'readUint32LE(bytes, start) !== crc32c(0, bytes, start + 4, end)', 'false'),
      edit('src/load-checksums.ts', 'checksums.digest !== own.meta.stamp.digest', 'false'),
    ],
  },
  {
    name: 'pages of a checkpoint are reused',
    why: 'After damage to a new page, no older commit is intact.',
    detectedAt: 31,
    edits: [edit('src/free-pages.ts', 'if (!this.isKept(id))', 'if (true)')],
  },
  {
    name: 'damaged read ends the process',
    why: 'A range that meets a damaged page throws an uncaught error, so the member does not heal.',
    test: 'server/src/start/damaged-page.long.test.ts',
    edits: [edit('calls/damaged-pages.ts', '!isDamagedPage(error)', 'true')],
  },
  {
    name: 'writes have no sync marks',
    why: 'A zeroed block in the log looks like its end, and the member drops the later entries.',
    test: filesTest,
    edits: [edit('bootstrap/open-storage.ts', 'marksSyncs: true', 'marksSyncs: false')],
  },
  {
    name: 'start ignores later writes',
    why: 'The member cuts its log off at a zeroed block.',
    test: 'storage/src/wal/log-outline.test.ts',
    edits: [edit('wal/wal.ts', '(await hasLaterWrite(tail, end.position, deps.clock))', 'false')],
  },
  {
    name: 'empty last segment is accepted',
    why: 'The member starts without the entries of that segment.',
    test: logTest,
    edits: [edit('wal/wal.ts', 'end.position === 0 ||', '')],
  },
  {
    name: 'sync mark does not disprove a torn end',
    why: 'A healing drops acknowledged entries after a zeroed block.',
    detectedAt: 111,
    edits: [edit('wal/log-outline.ts', 'this.beforeTear = undefined;', '')],
  },
  {
    name: 'misplaced records end the log',
    why: 'A healing takes a copy of old records for the end, and drops acknowledged entries.',
    test: logTest,
    edits: [edit('wal/log-outline.ts', 'end.isBehind(part)', 'false')],
  },
  {
    name: 'start ignores the mark of the checksum file',
    why: 'The member starts with a short log, although a lost commit shows later entries.',
    test: filesTest,
    edits: [edit('bootstrap/open-storage.ts', 'existing?.protection?.durableIndex ?? 0', '0')],
  },
  {
    name: 'start does not compare the mark with the log',
    why: 'The member applies its log to the database of another cluster.',
    test: healingTest,
    edits: [edit('bootstrap/open-storage.ts', 'marked && crc32c(0, marked.data)', 'undefined')],
  },
  {
    name: 'healing ignores the marks',
    why: 'The member goes back to an older checkpoint, although its log has lost entries that the database had.',
    test: filesTest,
    edits: [edit(plan, ' || end.lastIndex < durableIndex', '')],
  },
  {
    name: 'foreign commit counts as recorded',
    why: 'The member takes the pages that etcd has written for damage.',
    test: filesTest,
    edits: [edit('src/checksum-records.ts', 'meta.hasBrokenStamp === true', 'meta.stamp === undefined')],
  },
  {
    name: 'meta page does not wait for the checksum record',
    why: 'After a crash the checksum file lacks the last commit, and the member forgets its checkpoints.',
    test: filesTest,
    edits: [edit('src/database.ts', '.finally(() => saved)', '')],
  },
  {
    name: 'marks are not compared with the log',
    why: 'A healing replaces the database of another history with the content of the log.',
    test: filesTest,
    edits: [edit(plan, 'checksum === commit.meta.stamp?.mark.checksum', 'true')],
  },
  {
    name: 'last record is not compared with the log',
    why: 'A healing replaces an intact database of etcd that has another history.',
    test: filesTest,
    edits: [edit('healing/rebuild-database.ts', 'entry.index === witness?.index', 'false')],
  },
  {
    name: 'purge after a restart ignores the checkpoint',
    why: 'A start does not open the segments before its snapshot, so the purge removes those of the checkpoint.',
    test: logTest,
    edits: [edit('wal/segment-writer.ts', '.index > neededFrom', '.index > Infinity')],
  },
  {
    name: 'hard state is read as an entry',
    why: 'One flipped bit replaces a committed entry with an empty one.',
    test: logTest,
    edits: [edit('wal/record-reader.ts', '&& isHardState(view)', '&& false')],
  },
  {
    name: 'restored log counts as complete',
    why: 'The rebuilt database lacks the restored keys.',
    test: healingTest,
    edits: [edit(plan, ' && !isRestored', '')],
  },
  {
    name: 'hard state survives a gap',
    why: 'The member may have lost a later vote.',
    test: logTest,
    edits: [
      edit(
        'wal/log-outline.ts',
        'this.end = new LogEnd();',
        'this.end = Object.assign(new LogEnd(), { hardState: end.hardState });',
      ),
    ],
  },
  {
    name: 'replaced entries are replayed',
    why: 'A healing applies entries that a later leader has overwritten.',
    test: logTest,
    edits: [edit('wal/log-outline.ts', '!isFinal || ', '')],
  },
  {
    name: 'uncommitted entries are replayed',
    why: 'A healing applies entries that a later leader may overwrite.',
    test: filesTest,
    edits: [edit('healing/rebuild-database.ts', 'end.hardState?.commit ?? 0', 'end.lastIndex')],
  },
  {
    name: 'log of a checkpoint is purged',
    why: 'The older checkpoint is intact, but the entries after it are gone.',
    detectedAt: 109,
    edits: [edit('member/database-snapshots.ts', 'this.deps.state.backend.protection?.keptIndex', 'undefined')],
  },
  {
    name: 'scrubber does not write a page again',
    why: 'The damage stays on the disk until the good copy is gone.',
    detectedAt: 187,
    edits: [edit('src/scrub-pages.ts', '// A sync here', 'return copy; //')],
  },
  {
    name: 'scrubber reads the cache',
    why: 'The scrubber misses damage on the device.',
    test: 'bbolt/src/checksums.test.ts',
    edits: [edit('src/scrub-pages.ts', '(file.readUncached ?? file.read)', 'file.read')],
  },
  {
    name: 'scrubber keeps a damaged log',
    why: 'The next start needs the damaged entries.',
    test: filesTest,
    edits: [edit('healing/scrubber.ts', 'await this.untilStopped(leaveLogBehind());', '')],
  },
  {
    name: 'log is not synced before a healing',
    why: 'After a kill and a power loss, the healed database is ahead of the log.',
    test: filesTest,
    edits: [edit(healing, 'await syncWal(deps, layout.wal);', '')],
  },
  {
    name: 'damaged database is not kept',
    why: 'The healed database replaces the only copy of the damaged one.',
    detectedAt: 2,
    edits: [edit(healing, '() => setDatabaseAside(deps, layout, timeMs)', 'async () => {}')],
  },
  {
    name: 'checksums do not follow the damaged database',
    why: 'After a crash between the two renames, the next healing finds no checkpoint.',
    test: filesTest,
    edits: [edit(healing, 'if (hasChecksums)', 'if (false)')],
  },
  {
    name: 'old segments are renamed first',
    why: 'A crash in the middle of a healing leaves no log.',
    test: filesTest,
    edits: [
      edit(
        'wal/rewrite-wal.ts',
        'await disk.rename(file.path,',
        'for (const { name } of old) await disk.rename(directory + "/" + name, options.brokenPathOf(directory + "/" + name));\nawait disk.syncDirectory(directory);\nawait disk.rename(file.path,',
      ),
      edit('wal/rewrite-wal.ts', 'for (const { name } of old) {', 'for (const { name } of []) {'),
    ],
  },
  {
    name: 'new segment is not synced',
    why: 'A power loss after a healing leaves an empty log.',
    test: filesTest,
    edits: [edit('wal/rewrite-wal.ts', 'await file.sync();', '')],
  },
  {
    name: 'a write may end with a block',
    why: 'An intact log looks as if it had lost its next block.',
    test: logTest,
    edits: [edit('wal/wal.ts', 'this.marksSyncs && isBlockEnd(this.offset)', 'false')],
  },
  {
    name: 'a log that ends with a block counts as complete',
    why: 'The loss of the last blocks is not reported if a record begins with them.',
    test: logTest,
    edits: [edit('wal/wal.ts', 'wal.marksSyncs && isBlockEnd(end.position)', 'false')],
  },
  {
    name: 'a torn end is not reported',
    why: 'A single member loses its last writes without a warning.',
    test: healingTest,
    edits: [edit('bootstrap/open-storage.ts', "ending === 'torn'", 'false')],
  },
  {
    name: 'a healing drops a torn end without a report',
    why: 'The start sees only the new log, which has a complete end.',
    test: healingTest,
    edits: [edit(healing, 'if (plan.cutsLog)', 'if (false)')],
  },
  {
    name: 'checksums of a lost database are ignored',
    why: 'A member rebuilds its database from a log that has lost its end.',
    test: healingTest,
    edits: [edit('bootstrap/open-storage.ts', 'checkDatabase(layout.database, requiredIndex, 0, lastIndex);', ';')],
  },
  {
    name: 'a directory with only checksums counts as empty',
    why: 'A member that has lost its database and its log starts an empty cluster.',
    test: healingTest,
    edits: [edit('directory/inspect-directory.ts', 'isLost ? lostFilesError', 'false ? lostFilesError')],
  },
  {
    name: 'a short replay on later records is certain',
    why: 'A salvage replaces a value with an older one, and does not report the key.',
    test: salvageTest,
    edits: [edit('salvage/salvage.ts', 'doubts.addShortLog();', ';')],
  },
  {
    name: 'a lost write hides a damaged value',
    why: 'The report does not say that the key may never have had its value.',
    test: salvageTest,
    edits: [
      edit(
        'salvage/doubts.ts',
        'if (hasRevision(this.unchecked,',
        'if (!this.lostWrites.has(key) && hasRevision(this.unchecked,',
      ),
    ],
  },
  {
    name: 'healing ignores the checksums of a lost database',
    why: 'A member rebuilds its database from an old copy of its log.',
    test: healingTest,
    edits: [edit('directory/required-index.ts', 'await readSavedIndex(disk, databasePath)', '0')],
  },
  {
    name: 'salvage ignores the checksums of a lost database',
    why: 'A salvage from an old copy of the log says that no write is lost.',
    test: salvageTest,
    edits: [edit('salvage/read-sources.ts', 'await readSavedIndex(disk, path)', '0')],
  },
  {
    name: 'a damaged checksum record hides the later ones',
    why: 'The loss of the database and a flipped bit make an old log look complete.',
    test: salvageTest,
    edits: [edit('src/checksum-records.ts', 'record?.end ?? start + 4', 'record?.end ?? Infinity')],
  },
  {
    name: 'a key that a short replay deletes is certain',
    why: 'A salvage deletes a key that was put again, and does not report it.',
    test: salvageTest,
    edits: [edit('salvage/doubts.ts', 'this.deleted.add(key)', 'key')],
  },
  {
    name: 'instance file has no spare',
    why: 'One flipped bit keeps an intact member out of its cluster.',
    test: 'storage/src/datadir/instance-spare.test.ts',
    edits: [edit('datadir/instance-file.ts', ' ?? readFile(disk, sparePath(layout))', '')],
  },
].map((mutation) => ({ seeds: 1000, model: 'disks', ...mutation, name: `disks: ${mutation.name}` }));
