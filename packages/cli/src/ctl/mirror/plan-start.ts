import { instanceStatus, services } from '@quorate/api';
import { latin1FromBytes, repeat, setRefreshableTimer } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { bytes, CompactedError, PermissionDeniedError } from '@quorate/client';
import { ExitError, exitCodes } from '../../command-line/command.ts';
import { goQuote } from '../../command-line/go-text.ts';
import type { Session } from '../session.ts';
import { keyPairs } from '../transfer/key-pairs.ts';
import { type Entry, entriesOf, renamed, type Sides } from './sides.ts';
import { digestOf, type WrittenKeys } from './written-keys.ts';

const { Range } = services.KV.methods;

const namesMax = 5;
const progressRequestMs = 50;

type Extra = Pick<Entry, 'key' | 'modRevision'>;

export interface StartPlan {
  /** The mirror copies the keys of this revision of the source. */
  readonly revision: number;
  readonly instance: string | undefined;
  /** The source provably has the history from which the recorded keys come. */
  readonly isSameSource: boolean;
  /** The mirror deletes these keys of the destination. */
  readonly stale: readonly Extra[];
  /** The digests of the keys at the destination that the source has too. */
  readonly shared: ReadonlySet<string>;
}

/**
 * Compares the two sides before the mirror writes. A key that only the destination has is stale if the mirror has
 * written it with this value, and the source has the same history as then. It belongs to another client if the
 * complete record lacks it, or if the source has never had it.
 * @throws ExitError if neither is known, and `--unknown-keys` does not decide
 */
export async function planStart(session: Session, sides: Sides, written: WrittenKeys): Promise<StartPlan> {
  const { source, target } = sides;
  const policy = session.flags.text('unknown-keys');
  const { revision, instance } = await readHead(session, sides);
  const [own, changed, unrecorded] = [[], [], []] as [Extra[], Extra[], Extra[]];
  const shared = new Set<string>();
  let [agrees, differs] = [false, revision < written.source.revision];
  for await (const [original, copy] of keyPairs(
    source,
    entriesOf(source, revision),
    target,
    readable(sides, policy === 'keep'),
  )) {
    const key = copy?.key ?? renamed((original as Entry).key, source, target);
    const put = written.get(key);
    if (original !== undefined && put !== undefined) {
      shared.add(digestOf(key));
      // Old copies of a cluster's disks have its instance id, but other values or revisions.
      const isEqual = put.revision === original.modRevision && put.value === digestOf(original.value);
      agrees ||= isEqual;
      differs ||= !isEqual && original.modRevision <= put.revision;
    }
    if (original !== undefined || copy === undefined) continue;
    const extra = { key: Buffer.from(key), modRevision: copy.modRevision };
    if (put === undefined) unrecorded.push(extra);
    else (put.value === digestOf(copy.value) ? own : changed).push(extra);
  }
  const haveIds = instance !== undefined && written.source.instance !== undefined;
  differs ||= haveIds && instance !== written.source.instance;
  const isSameSource = !differs && ((await hadKeys(sides, written, own)) ?? (haveIds || agrees));
  const plan = { revision, instance, isSameSource, shared, stale: isSameSource ? own : [] };
  if (policy === 'keep') return plan;
  const isComplete = isSameSource && written.source.isComplete;
  const unknown = [
    ...(isSameSource ? [] : own),
    ...changed,
    ...(isComplete ? [] : await mayBeCopies(session, sides, unrecorded, revision)),
  ];
  if (unknown.length === 0 || policy === 'delete') return { ...plan, stale: [...plan.stale, ...unknown] };
  const names = unknown.slice(0, namesMax).map(({ key }) => goQuote(key));
  const others = unknown.length > namesMax ? ` and ${unknown.length - namesMax} more` : '';
  const cause =
    own.length > 0 && !isSameSource
      ? 'This mirror has written such keys, but the source may have been emptied, restored or replaced since then'
      : 'An earlier mirror or another client may have written them';
  const problem = `the destination has keys that the source lacks: ${names.join(', ')}${others}`;
  throw new ExitError(
    exitCodes.failure,
    `${problem}. ${cause}. Nothing was changed. Add one of these flags:
  --unknown-keys=keep     leaves these keys at the destination
  --unknown-keys=delete   deletes them`,
  );
}

/** The read needs no other permission than the copy. */
export async function readHead(session: Session, { source: { client, prefix } }: Sides) {
  const key = prefix.length > 0 ? prefix : Uint8Array.of(0);
  const { header } = await session.tryCall(client, Range, Range.request.create({ key, countOnly: true }));
  // Only root may read the status of some releases of etcd.
  const status = await client.call(instanceStatus, {}, { timeoutMs: session.timeoutMs }).catch(() => undefined);
  return { revision: header?.revision ?? 0, instance: status?.instance || undefined };
}

/** Yields the keys of the destination. A user who may only write there can still choose to keep all keys. */
export async function* readable({ target }: Sides, mayBeDenied: boolean): AsyncGenerator<Entry, undefined> {
  try {
    yield* entriesOf(target);
  } catch (error) {
    if (!(error instanceof PermissionDeniedError)) throw error;
    if (mayBeDenied) return;
    const problem = 'the user may not read the destination, so the mirror cannot find keys that the source has deleted';
    throw new ExitError(exitCodes.failure, `${problem}; grant the permission, or add --unknown-keys=keep`);
  }
}

/**
 * Tells whether the history of the source has the latest recorded put of these keys.
 * @returns undefined if there are no keys, or if that revision is compacted
 */
async function hadKeys({ source, target }: Sides, written: WrittenKeys, extras: readonly Extra[]) {
  const revisionOf = ({ key }: Extra) => written.get(key)?.revision ?? 0;
  if (extras.length === 0) return undefined;
  const latest = extras.reduce((a, b) => (revisionOf(a) < revisionOf(b) ? b : a));
  const revision = revisionOf(latest);
  try {
    const found = await source.client.withValues(bytes).get(renamed(latest.key, target, source), { revision });
    return found?.modRevision === revision && digestOf(found.value) === written.get(latest.key)?.value;
  } catch (error) {
    if (error instanceof CompactedError) return undefined;
    throw error;
  }
}

/** Leaves out the keys that the source has never had. After a compaction, it may have had any key. */
async function mayBeCopies(session: Session, { source, target }: Sides, extras: readonly Extra[], revision: number) {
  if (extras.length === 0) return extras;
  const wanted = new Map(extras.map((extra) => [latin1FromBytes(renamed(extra.key, target, source)), extra]));
  const found = new Set<Extra>();
  const watch = source.client.withValues(bytes).watch({ prefix: source.prefix }, { fromRevision: 1 });
  const asking = repeat(nodeClock, progressRequestMs, () => watch.requestProgress());
  // Old releases of etcd do not confirm the end of the history.
  const silence = setRefreshableTimer(nodeClock, session.timeoutMs, () => void watch.close());
  try {
    for await (const batch of watch.batches()) {
      for (const { key, keyBytes } of batch.events) {
        const extra = wanted.get(latin1FromBytes(keyBytes ?? Buffer.from(key)));
        if (extra !== undefined) found.add(extra);
      }
      if (batch.revision >= revision) return [...found];
      silence.refresh();
    }
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  } finally {
    asking.cancel();
    silence.cancel();
  }
  return extras;
}
