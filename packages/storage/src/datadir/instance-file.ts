import { CodedError, crc32c, type Disk, isUnreadable, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { touchDirectory } from './data-directory.ts';
import { type Instance, instanceFromText, instanceText } from './instance.ts';
import { type DataDirectoryLayout, instanceFileName } from './layout.ts';
import type { Replaced, Successor } from './replacement.ts';
import { writeFileDurably } from './write-file-durably.ts';

/**
 * The content of `member/quorate.instance`, as one line of JSON with hexadecimal ids. A WAL directory of its own has a
 * copy. etcd ignores both files.
 */
export interface InstanceRecord {
  /** The record applies only to a log with these two ids. */
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly instance: Instance;
  /** The other members that have shown the same instance id, so their directories have such a file too. */
  readonly confirmedIds: readonly bigint[];
  /** The instance ids that this directory had before `--force-new-cluster`. */
  readonly formerIds: readonly string[];
  /** A random text that only this data directory and its WAL directory have. It is empty until the copy is durable. */
  readonly pairId?: string | undefined;
  /** The record was written after the restore of this revision, and the log may have no later entries yet. */
  readonly restoredRevision?: number | undefined;
  /** A recovery has begun this cluster in place of these clusters. */
  readonly replaced?: Replaced | undefined;
  /** The member has learned that this cluster has taken its place, and does not start. */
  readonly successor?: Successor | undefined;
}

export const instancePath = ({ member }: DataDirectoryLayout): string => `${member}/${instanceFileName}`;
/** Without its id, an intact directory may count as one of another history. So the file has a spare. */
const sparePath = (layout: DataDirectoryLayout): string => `${instancePath(layout)}.spare`;
const copyPath = ({ wal }: DataDirectoryLayout): string => `${wal}/${instanceFileName}`;

/** Tells whether the log may lie on another volume than the database. */
export const hasSeparateLog = ({ member, wal }: DataDirectoryLayout): boolean => !wal.startsWith(`${member}/`);

async function readFile(disk: Disk, path: string): Promise<InstanceRecord | undefined> {
  if (!(await disk.exists(path))) return undefined;
  const text = utf8FromBytes(await disk.readFile(path));
  const idOf = (hexadecimal: string) => BigInt(`0x${hexadecimal}`);
  try {
    const { checksum, ...fields } = JSON.parse(text);
    const isFromPreviewBuild = checksum === undefined;
    if (!isFromPreviewBuild && checksum !== checksumOf(JSON.stringify(fields))) return undefined;
    const instance = instanceFromText(instanceText(fields.instance));
    if (instance === undefined) return undefined;
    return {
      clusterId: idOf(fields.clusterId),
      memberId: idOf(fields.memberId),
      instance,
      confirmedIds: fields.confirmedIds.map(idOf),
      formerIds: fields.formerIds.map(String),
      pairId: typeof fields.pairId === 'string' ? fields.pairId : undefined,
      ...(typeof fields.restoredRevision === 'number' && { restoredRevision: fields.restoredRevision }),
      ...(fields.replaced && { replaced: fields.replaced }),
      ...(fields.successor && { successor: fields.successor }),
    };
  } catch {
    return undefined;
  }
}

function writeFile(disk: Disk, path: string, record: InstanceRecord): Promise<void> {
  const text = JSON.stringify(record, (_, value) => (typeof value === 'bigint' ? value.toString(16) : value));
  return writeFileDurably(
    disk,
    path,
    utf8ToBytes(`${JSON.stringify({ ...JSON.parse(text), checksum: checksumOf(text) })}\n`),
  );
}

const checksumOf = (text: string): number => crc32c(0, utf8ToBytes(text));

/** Returns undefined if the file is missing, or invalid like its spare. Both prove nothing about the directory. */
export async function readInstanceRecord(disk: Disk, layout: DataDirectoryLayout): Promise<InstanceRecord | undefined> {
  // An operator or a recovery may have removed the file on purpose.
  if (!(await disk.exists(instancePath(layout)))) return undefined;
  return (await readIfReadable(disk, instancePath(layout))) ?? readFile(disk, sparePath(layout));
}

const readIfReadable = (disk: Disk, path: string): Promise<InstanceRecord | undefined> =>
  readFile(disk, path).catch((error: unknown) => {
    if (!isUnreadable(error)) throw error;
    return undefined;
  });

/** Returns the copy in a WAL directory of its own. */
export const readLogRecord = (disk: Disk, layout: DataDirectoryLayout): Promise<InstanceRecord | undefined> =>
  readIfReadable(disk, copyPath(layout));

async function writeWithSpare(disk: Disk, layout: DataDirectoryLayout, record: InstanceRecord): Promise<void> {
  await writeFile(disk, sparePath(layout), record);
  await writeFile(disk, instancePath(layout), record);
}

export async function readInstanceId(disk: Disk, layout: DataDirectoryLayout): Promise<string | undefined> {
  return (await readInstanceRecord(disk, layout))?.instance.id;
}

export async function writeInstanceRecord(
  disk: Disk,
  layout: DataDirectoryLayout,
  record: InstanceRecord,
): Promise<void> {
  await writeWithSpare(disk, layout, record);
  if (record.pairId && hasSeparateLog(layout)) await writeFile(disk, copyPath(layout), record);
}

/** Writes the record into both directories, in an order that {@link checkLogPair} accepts after a crash. */
export async function pairWithLog(
  disk: Disk,
  layout: DataDirectoryLayout,
  record: InstanceRecord,
  pairId: string,
): Promise<InstanceRecord> {
  const paired = { ...record, pairId };
  await writeWithSpare(disk, layout, { ...record, pairId: '' });
  await writeFile(disk, copyPath(layout), paired);
  await writeWithSpare(disk, layout, paired);
  return paired;
}

/** Ends the pairing of a log that has moved into the data directory, where no write keeps its copy current. */
export async function unpairLog(
  disk: Disk,
  layout: DataDirectoryLayout,
  record: InstanceRecord,
): Promise<InstanceRecord> {
  const unpaired = { ...record, pairId: undefined };
  await disk.removeAll(copyPath(layout));
  await disk.syncDirectory(layout.wal);
  await writeWithSpare(disk, layout, unpaired);
  return unpaired;
}

/**
 * Makes sure that an existing log on a volume of its own has the history of the database. The ids of members cannot
 * show that, because they are hashes of flags. The data directory then gets the record of the log, which may have
 * continued without it.
 * @param provesPair tells whether the contents belong together, if one of the two records is lost
 * @throws CodedError datadir/foreign-log
 */
export async function checkLogPair(
  disk: Disk,
  layout: DataDirectoryLayout,
  { isReadOnly = false, provesPair = async (_: InstanceRecord): Promise<boolean> => false } = {},
): Promise<void> {
  if (!hasSeparateLog(layout)) return;
  const [own, copy] = [await readInstanceRecord(disk, layout), await readLogRecord(disk, layout)];
  if (own?.pairId === '' || (own?.pairId === undefined && copy === undefined)) return;
  const isPair = own?.pairId === copy?.pairId;
  const isSameId = own?.instance.id === copy?.instance.id;
  if (isPair && isSameId) return;
  const belongs =
    own === undefined ? !(await disk.exists(layout.database)) : isPair || (isSameId && own.instance.id !== undefined);
  if (belongs && copy !== undefined) {
    if (isReadOnly) return;
    await touchDirectory(disk, layout.member, 'member');
    return writeWithSpare(disk, layout, copy);
  }
  // A restored directory may have a request of the old log too, but it has no spare.
  const left = own ?? (await readIfReadable(disk, sparePath(layout)));
  const isOneLost = copy === undefined || (own === undefined && left?.pairId === copy.pairId);
  if (left !== undefined && isOneLost && (await provesPair(left)))
    return isReadOnly ? undefined : writeInstanceRecord(disk, layout, copy ?? left);
  const paths = [instancePath(layout), copyPath(layout)];
  const [from, to] = copy === undefined ? paths : paths.reverse();
  throw new CodedError(
    'datadir/foreign-log',
    `the log in ${layout.wal} does not belong to the database in ${layout.root}. Mount both volumes of this member, or repeat a restore ` +
      `with --wal-dir. Only if they do belong together, copy ${from} to ${to}.`,
  );
}
