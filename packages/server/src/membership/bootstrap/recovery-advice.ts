import { DecodeError } from '@quorate/api';
import { CodedError } from '@quorate/base';
import { memberIdText } from '@quorate/state-machine';
import { layoutOf } from '@quorate/storage';
import type { MemberConfig } from '../../config/config.ts';

export type AdviceConfig = Pick<MemberConfig, 'name' | 'dataDir' | 'walDir' | 'advertisePeerUrls'>;

/** Errors with these codes mean that files of the member are damaged or do not belong together. */
const damagedDatabase =
  /^(member\/no-database|bbolt\/(invalid|version|checksum|corrupt)|backend\/(corrupt|not-a-store))$/;
const damagedLog = /^wal\/(not-found|unexpected-eof|crc-mismatch|corrupt|metadata-conflict|snapshot-|slice-)/;

const otherDamage =
  /^(member\/(database-mismatch|stale-log|inconsistent)|snap\/|membership\/bad-|apply\/bad-entry|mvcc\/)/;

/** The message has the finding and then the way out, which an autopilot does not need. */
class AdvisedError extends CodedError {
  readonly finding: string;

  constructor(code: string, finding: string, advice: string, options?: { data: unknown; cause: unknown }) {
    super(code, `${finding} ${advice}`, options);
    this.finding = finding;
  }
}

/**
 * Returns the finding without the advice, if an error or its cause shows that the files of this member are damaged or
 * outdated. A failing system call does not.
 */
export function describeDamage(error: unknown): string | undefined {
  if (error instanceof DecodeError) return error.message;
  if (!(error instanceof CodedError)) return undefined;
  const isDamage = [damagedDatabase, damagedLog, otherDamage].some((codes) => codes.test(error.code));
  if (!isDamage) return describeDamage(error.cause);
  const finding = error instanceof AdvisedError ? error.finding : error.message;
  return error.code.startsWith('bbolt/') ? `member/snap/db: ${finding}` : finding;
}

/** Quotes a word for a POSIX shell if it needs that. */
export const quote = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/** Returns the commands that give this member a new id and the data of the others. */
export function replaceAdvice({ name, dataDir, walDir, advertisePeerUrls }: AdviceConfig, id?: bigint): string {
  const urls = quote(advertisePeerUrls.map(({ href }) => href).join(','));
  const remove =
    id === undefined
      ? '`quorate ctl member remove ID` (`quorate ctl member list` shows the id)'
      : `\`quorate ctl member remove ${memberIdText(id)}\``;
  return (
    `If the other members have a leader, replace this one: run ${remove} and \`quorate ctl member add ${quote(name)} --peer-urls=${urls}\` ` +
    `with their --endpoints, move ${walDir === '' ? dataDir : `${dataDir} and ${walDir}`} aside, and start with the settings that the last command prints.`
  );
}

function restoreCommand({ name, advertisePeerUrls, walDir }: AdviceConfig, source: string): string {
  const urls = advertisePeerUrls.map(({ href }) => href);
  const cluster = quote(urls.map((url) => `${name}=${url}`).join(','));
  const member = `--name=${quote(name)} --initial-cluster=${cluster} --initial-advertise-peer-urls=${quote(urls.join(','))}`;
  return `\`quorate utl snapshot restore ${source} --data-dir=NEW_DIRECTORY ${walDir === '' ? '' : '--wal-dir=NEW_WAL_DIRECTORY '}${member} --bump-revision=1000000000 --mark-compacted\``;
}

/** A changed `--wal-dir` looks like a lost log, but a restore would then lose writes that the log still has. */
function findLogAdvice({ dataDir, walDir }: AdviceConfig): string {
  return walDir === ''
    ? 'If this member has run with --wal-dir, add that flag again. '
    : `First check the mount of ${walDir}. If --wal-dir is new or changed, move all files of the former log there, and start again; without the flag, the log is in ${layoutOf(dataDir).wal}. `;
}

const rebuildAdvice = ({ dataDir }: AdviceConfig): string =>
  `rename ${layoutOf(dataDir).database} and start again: the member rebuilds the database if its log has all entries. If that fails, `;

/** Adds the way out to an error about the files of a member. Other errors stay as they are. */
export function withAdvice(error: unknown, config: AdviceConfig): unknown {
  if (!(error instanceof CodedError)) return error;
  const { code, message, data, cause } = error;
  const isMismatch = code === 'member/database-mismatch';
  const isLogAtFault = damagedLog.test(code) || (isMismatch && data === 'log');
  let alone: string;
  if (isLogAtFault) {
    const source = `${quote(layoutOf(config.dataDir).database)} --skip-hash-check`;
    alone = `continue from its database, which may lack the last writes: ${restoreCommand(config, source)}`;
  } else if (damagedDatabase.test(code) || isMismatch)
    alone = `${code === 'member/no-database' ? '' : rebuildAdvice(config)}restore a backup, which loses all later writes: ${restoreCommand(config, 'BACKUP')}`;
  else return error;
  const advice = `${isLogAtFault ? findLogAdvice(config) : `First check the mount of ${config.dataDir}. `}${replaceAdvice(config)} If no other member has the data, ${alone}`;
  return new AdvisedError(code, message.endsWith('?') ? message : `${message}.`, advice, { data, cause });
}

/** Returns the error with which a member refuses to run on a stale log. */
export function staleLogError(finding: string, config: AdviceConfig, id: bigint, statusPath: string): CodedError {
  return new AdvisedError(
    'member/stale-log',
    `${finding} This member lacks entries that it has acknowledged, for example because its disk is from an old image.`,
    `${replaceAdvice(config, id)} To set the whole cluster back instead, stop all members first, and delete ${statusPath} if it exists.`,
  );
}

/**
 * Returns the error of a restored member that meets the cluster from before the restore, which has the same ids and
 * another history.
 */
export function oldClusterError({ dataDir }: AdviceConfig): CodedError {
  return new AdvisedError(
    'member/old-cluster',
    `${dataDir} was restored from a backup, but other members still run with the data from before.`,
    'To keep their data, rename the data directory and any --wal-dir, and start this member with --initial-cluster-state=existing. ' +
      'To restore the cluster instead, stop all members and restore each from the same file. That loses all writes after the backup.',
  );
}
