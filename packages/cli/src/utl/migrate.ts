import { decodeStored, etcdserverpb } from '@quorate/api';
import { type Logger, latin1ToBytes, noMetrics, readUint64BE, utf8ToBytes } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import type { WriteBucket } from '@quorate/bbolt';
import { storageVersion, storageVersionKey } from '@quorate/recovery';
import { compareVersions, parseVersion, readV2Request } from '@quorate/state-machine';
import {
  BucketId,
  bucketNameBytes,
  type Entry,
  layoutOf,
  MetaKey,
  readWal,
  validSnapshotEntries,
  type WalDeps,
  zeroSnapshot,
} from '@quorate/storage';
import { badArguments } from '../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { goQuote } from '../command-line/go-text.ts';
import { consoleLog } from './console-log.ts';
import { changeDatabase, checkExists, lockTimeoutOf, openDatabase, openOrExit } from './database-file.ts';
import { failureText, withExitCodes } from './failures.ts';

/** The oldest version that can be recognized in a database. */
const oldestVersion = '3.5.0';
/** Since this version the database contains its version. */
const firstWithKey = '3.6.0';
const newestVersion = '3.7.0';

const fail = (message: string, cause?: unknown): never => {
  throw new ExitError(exitCodes.failure, message, { cause });
};

/** Changes the format of a stopped member's database to that of another release. */
export async function migrate({ program, flags }: Invocation): Promise<void> {
  const target = readTarget(flags.text('target-version'));
  const logger = consoleLog(program, 'migrate');
  const { database: path, wal } = layoutOf(flags.text('data-dir'));
  await checkExists(path);
  const deps = { disk: new NodeDisk(), clock: new NodeClock(), logger, metrics: noMetrics };
  const { database, close } = await openOrExit(path, () =>
    openDatabase(deps, path, { lockTimeoutMs: lockTimeoutOf(flags) }),
  );
  await withExitCodes(async () => {
    try {
      await changeDatabase(database, (transaction) => {
        const meta = transaction.createBucketIfMissing(bucketNameBytes[BucketId.meta] as Uint8Array);
        return changeVersion(deps, meta, wal, target, flags.isOn('force'));
      });
    } finally {
      await close();
    }
  });
}

function readTarget(text: string): string {
  const parts = text.split('.');
  if (parts.length !== 2) throw badArguments(`wrong target version format, expected "X.Y", got ${goQuote(text)}`);
  const bad = parts.find((part) => !/^[+-]?\d+$/.test(part));
  if (bad !== undefined) {
    throw badArguments(`failed to parse target version: strconv.ParseInt: parsing ${goQuote(bad)}: invalid syntax`, {
      problem: `${goQuote(text)} is not a version`,
      advice: 'Write two numbers, such as 3.6.',
    });
  }
  const target = `${parts.map(Number).join('.')}.0`;
  if (compareVersions(target, oldestVersion) < 0) {
    throw badArguments(`target version "${withoutPatch(target)}" not supported. Minimal "3.5"`);
  }
  return target;
}

const withoutPatch = (version: string): string => version.split('.').slice(0, 2).join('.');

/** @returns false if the database has the version already */
async function changeVersion(
  deps: WalDeps,
  meta: WriteBucket,
  walDirectory: string,
  target: string,
  isForced: boolean,
): Promise<boolean> {
  const { logger } = deps;
  const current = versionOf(meta);
  if (current === undefined) {
    logger.error('failed to detect storage version. Please make sure you are using data dir from etcd v3.5 and older');
    return fail('missing term information');
  }
  if (current === target) {
    logger.info('storage version up-to-date', { 'storage-version': withoutPatch(current) });
    return false;
  }
  const entries = await readEntries(deps, walDirectory);
  try {
    const steps = planSteps(current, target, logger);
    if (compareVersions(target, current) < 0) checkEntries(entries, target);
    for (const step of steps) {
      setVersion(meta, step);
      logger.info('updated storage version', { 'new-storage-version': step });
    }
  } catch (error) {
    if (!isForced || !(error instanceof ExitError)) throw error;
    logger.info('normal migrate failed, trying with force', { error: error.message });
    setVersion(meta, target);
    if (compareVersions(target, firstWithKey) < 0) logger.warn('forcefully cleared storage version');
    else logger.warn('forcefully set storage version', { 'storage-version': withoutPatch(target) });
  }
  return true;
}

/** Returns undefined for a database before 3.5, which has no term beside the consistent index. */
function versionOf(meta: WriteBucket): string | undefined {
  const stored = storageVersion(meta);
  if (stored !== '') return stored;
  const term = meta.get(latin1ToBytes(MetaKey.term));
  return term?.length === 8 && readUint64BE(term, 0) > 0 ? oldestVersion : undefined;
}

function setVersion(meta: WriteBucket, version: string): void {
  if (compareVersions(version, firstWithKey) < 0) meta.delete(storageVersionKey);
  else meta.put(storageVersionKey, utf8ToBytes(version));
}

/** Returns the versions on the way to the target. */
function planSteps(current: string, target: string, logger: Logger): string[] {
  const refuse = (reason: string): never => fail(`cannot create migration plan: ${reason}`);
  const [major, from] = parseVersion(current) as readonly [number, number, number];
  const [targetMajor, to] = parseVersion(target) as readonly [number, number, number];
  if (major !== targetMajor) {
    const versions = { 'storage-version': current, 'target-storage-version': target };
    logger.error('Changing major storage version is not supported', versions);
    refuse('changing major storage version is not supported');
  }
  const steps: string[] = [];
  for (let minor = from; minor !== to;) {
    // Each step belongs to the higher of its two versions.
    const higher = `${major}.${Math.max(minor, minor + Math.sign(to - from))}.0`;
    const isKnown = compareVersions(higher, firstWithKey) >= 0 && compareVersions(higher, newestVersion) <= 0;
    if (!isKnown) refuse(`version "${higher}" is not supported`);
    minor += Math.sign(to - from);
    steps.push(`${major}.${minor}.0`);
  }
  return steps;
}

/** Reads the entries after the newest snapshot. An older release must understand all of them. */
async function readEntries(deps: WalDeps, directory: string): Promise<readonly Entry[]> {
  const failed = (what: string) => (error: unknown) => {
    const message = `${what}: ${failureText(error)}`;
    deps.logger.error('Failed to finalize config', { error: message });
    return fail(message, error);
  };
  // The message of etcd has this spelling.
  const snapshots = await validSnapshotEntries(deps, directory).catch(failed('failed to get the lastest snapshot'));
  const { entries } = await readWal(deps, directory, snapshots.at(-1) ?? zeroSnapshot).catch(
    failed('failed to read wal'),
  );
  return entries;
}

function checkEntries(entries: readonly Entry[], target: string): void {
  let needed = oldestVersion;
  for (const entry of entries) {
    const version = versionNeededFor(entry);
    if (compareVersions(version, needed) > 0) needed = version;
  }
  if (compareVersions(target, needed) >= 0) return;
  fail(
    `cannot downgrade storage, WAL contains newer entries, as the target version (${target}) is lower than the version (${needed}) detected from WAL logs`,
  );
}

/** Returns the oldest release that understands the entry, or {@link oldestVersion} if that release is older. */
function versionNeededFor({ type, data }: Entry): string {
  if (type !== 0 || data.length === 0 || readV2Request(data) !== undefined) return oldestVersion;
  const request = decodeStored(etcdserverpb.InternalRaftRequest, data);
  const values = request as unknown as Readonly<Record<string, unknown>>;
  let needed = request.downgradeVersionTest?.ver ?? oldestVersion;
  for (const { key, since } of etcdserverpb.InternalRaftRequest.fields) {
    if (since === undefined || values[key] === undefined) continue;
    if (compareVersions(since, needed) > 0) needed = `${since}.0`;
  }
  return needed;
}
