import {
  type ContentComparison,
  type History,
  historyOf,
  instanceStatus,
  likelyKinship,
  prefixRangeEnd,
  relateHistories,
  services,
} from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { CompactedError, callPolicies, EtcdError } from '@quorate/client';
import { ExitError, exitCodes } from '../../command-line/command.ts';
import { goQuote } from '../../command-line/go-text.ts';
import type { Position } from './position.ts';
import { pairsOf, renamed, type Side, type Sides, withoutTimeout } from './sides.ts';
import { digestOf, type StateFile } from './state-file.ts';

const { Range } = services.KV.methods;

const namesMax = 5;

export interface StartOptions {
  /** The value of `--rev`, or 0. */
  readonly firstRevision: number;
  readonly unknownKeys: string;
  readonly readStateFile: () => Promise<StateFile | undefined>;
}

interface StartPlan {
  /** The mirror copies the keys that have not changed since this position, and then the changes after it. */
  readonly position: Position;
  /** The mirror first deletes these keys of the destination. */
  readonly stale: readonly Uint8Array[];
}

export const isFutureRevision = (error: unknown): boolean =>
  error instanceof EtcdError && error.symbol === 'ErrGRPCFutureRev';

/**
 * Chooses where the mirror begins. It changes nothing.
 * @param checkNoRival is called if the position has another history than the source
 * @throws ExitError if the operator must choose
 */
export async function planStart(
  sides: Sides,
  stored: Position | undefined,
  options: StartOptions,
  checkNoRival: () => Promise<void>,
): Promise<StartPlan> {
  const { firstRevision, unknownKeys } = options;
  const { header, count: keys } = await count(sides.source);
  const source = {
    ...((await readHistory(sides.source)) ?? { clusterId: header?.clusterId.toString(16) }),
    revision: header?.revision ?? 0,
  };
  const contents = stored && (await compareContents(sides.source, stored));
  const isDiverged = stored !== undefined && relateHistories(stored.source, source, contents).kind === 'diverged';
  if (isDiverged) await checkNoRival();
  const copiedFrom = Math.min(firstRevision, stored === undefined || isDiverged ? Infinity : stored.copiedFrom);
  const flags = { firstRevision, copiedFrom };
  if (firstRevision > 0 && (stored?.firstRevision !== firstRevision || stored.source.revision < firstRevision)) {
    // A compacted revision ends the command.
    await count(sides.source, firstRevision).catch((error) => isFutureRevision(error) || Promise.reject(error));
    return { position: { source: { ...source, revision: firstRevision - 1 }, ...flags }, stale: [] };
  }
  if (stored !== undefined && !isDiverged && contents !== 'unknown')
    return { position: { ...stored, source: { ...source, revision: stored.source.revision }, ...flags }, stale: [] };

  const position = { source, keys, ...flags };
  const file = stored === undefined ? await options.readStateFile() : undefined;
  if (file !== undefined) return { position, stale: await staleInFile(sides, source, file, unknownKeys) };
  // A first start keeps the keys of other clients, as etcd's mirror does.
  if (unknownKeys === 'keep' || (stored === undefined && unknownKeys !== 'delete')) return { position, stale: [] };
  const extras: Uint8Array[] = [];
  for await (const [original, copy] of pairsOf(sides, source.revision, rejectDenied))
    if (original === undefined && copy !== undefined) extras.push(Buffer.from(copy.key));
  const cause = isDiverged
    ? 'The source was emptied, restored or replaced since the mirror has last copied from it, or a mirror of another source has the same --position-key'
    : "The source has compacted the changes after the mirror's position, so it may have deleted these keys";
  return { position, stale: choose(extras, unknownKeys, cause) };
}

/** Returns undefined if the source does not tell. Only root may read the status of some releases of etcd. */
export const readHistory = ({ client }: Side): Promise<History | undefined> =>
  client.call(instanceStatus, {}, { policy: callPolicies.localRead }).then(historyOf, () => undefined);

function count({ client, prefix }: Side, revision = 0) {
  const range = { key: prefix.length > 0 ? prefix : Uint8Array.of(0), rangeEnd: prefixRangeEnd(prefix) };
  const request = Range.request.create({ ...range, revision, countOnly: true });
  return client.call(Range, request, { ...withoutTimeout, policy: callPolicies.read });
}

/** Compares what the position says about the keys with the source. It returns `unknown` after a compaction. */
async function compareContents(
  side: Side,
  { source: { revision }, keys, lastPut }: Pick<Position, 'source' | 'keys' | 'lastPut'>,
): Promise<ContentComparison> {
  try {
    const found = await count(side, revision);
    const put = lastPut && (await side.client.get(latin1ToBytes(lastPut.key), { revision, ...withoutTimeout }));
    return found.count === (keys ?? found.count) && put?.modRevision === lastPut?.revision
      ? 'overlapping'
      : 'different';
  } catch (error) {
    if (error instanceof CompactedError) return 'unknown';
    if (isFutureRevision(error)) return 'different';
    throw error;
  }
}

/** Returns the keys that the state file lists and the source lacks. */
async function staleInFile(sides: Sides, head: Position['source'], file: StateFile, unknownKeys: string) {
  const { source, target } = sides;
  const [own, changed]: [Uint8Array[], Uint8Array[]] = [[], []];
  const comparisons = new Set<ContentComparison>();
  let lastPut: Position['lastPut'];
  for await (const [original, copy] of pairsOf(sides, head.revision)) {
    const puts = copy && file.puts.get(digestOf(copy.key));
    if (copy === undefined || puts === undefined) continue;
    const revision = puts.get(digestOf((original ?? copy).value));
    if (original === undefined) {
      (revision === undefined ? changed : own).push(Buffer.from(copy.key));
      if (revision !== undefined && revision > (lastPut?.revision ?? 0))
        lastPut = { key: latin1FromBytes(renamed(copy.key, target, source)), revision };
    } else if (puts.values().some((recorded) => recorded >= original.modRevision))
      comparisons.add(revision === original.modRevision ? 'overlapping' : 'different');
  }
  if (lastPut !== undefined) comparisons.add(await compareContents(source, { source: lastPut, lastPut }));
  const contents = (['different', 'overlapping'] as const).find((one) => comparisons.has(one));
  if (likelyKinship(relateHistories({ instance: file.instance }, head, contents)) === 'same')
    return [...own, ...choose(changed, unknownKeys, 'Another client has changed them since the mirror wrote them')];
  const cause = 'The mirror has written them, but the source may have been emptied, restored or replaced since then';
  return choose([...own, ...changed], unknownKeys, cause);
}

/** Returns the keys to delete. */
function choose(keys: readonly Uint8Array[], unknownKeys: string, cause: string): readonly Uint8Array[] {
  if (keys.length === 0 || unknownKeys === 'delete') return keys;
  if (unknownKeys === 'keep') return [];
  const names = keys.slice(0, namesMax).map((key) => goQuote(key));
  const others = keys.length > namesMax ? ` and ${keys.length - namesMax} more` : '';
  const problem = `the destination has keys that the source lacks: ${names.join(', ')}${others}`;
  throw new ExitError(
    exitCodes.failure,
    `${problem}. ${cause}. Nothing was changed. Add one of these flags:
  --unknown-keys=keep     leaves these keys at the destination
  --unknown-keys=delete   deletes them`,
  );
}

function rejectDenied(): never {
  const problem = 'the user may not read the destination, so the mirror cannot find keys that the source has deleted';
  throw new ExitError(exitCodes.failure, `${problem}; grant the permission, or add --unknown-keys=keep`);
}
