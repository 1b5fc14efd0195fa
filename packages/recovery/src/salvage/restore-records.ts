import { mvccpb } from '@quorate/api';
import { copyBytes, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { Slice } from '@quorate/bbolt';
import { type Backend, subMax } from '@quorate/storage';
import type { LogReplayDeps } from '../healing/log-replay.ts';
import type { RepairConfig } from '../repair-config.ts';
import { type Filling, fillGaps, type RestoredRecord } from './fill-gaps.ts';
import { revisionsOf } from './positions.ts';
import type { SourceDeps, Sources } from './read-sources.ts';
import { readSteps } from './read-steps.ts';
import { fingerprintOf, writesOf } from './requests.ts';
import type { Route } from './route.ts';
import { EntryChain, requestOf, type SalvagedLog } from './salvaged-log.ts';

/**
 * Returns what the log proves about the gaps of a route's checkpoint.
 * @param backend has the plain buckets of the checkpoint
 */
export async function findFilling(
  deps: SourceDeps & LogReplayDeps,
  config: RepairConfig,
  backend: Backend,
  { logs, checkpoints }: Sources,
  { checkpoint, history, index, rewind }: Route,
): Promise<Filling | undefined> {
  if (checkpoint === undefined || index === undefined || rewind !== undefined) return undefined;
  const { revision = Infinity, isVerified, isNewest } = checkpoint;
  // If its last records are lost, nothing separates the records of a checkpoint from later ones.
  const isLast = isVerified && isNewest && checkpoints.every((other) => (other.index ?? Infinity) <= index);
  const gaps = history.gaps(0, revision).map(revisionsOf);
  // A record that may be damaged proves nothing.
  const isSuspect = checkpoint.source.isSuspect && !isVerified;
  if (gaps.length === 0 || isSuspect || (revision === Infinity && !isLast)) return undefined;
  const slice = new Slice(deps.clock);
  const { finished, scheduled } = history;
  const end = { first: checkpoint.revision ?? history.lastSeen, last: revision };
  const steps = await readSteps(deps, config, backend, logs, checkpoint);
  const pause = () => (slice.spent() ? slice.rest() : undefined);
  return fillGaps(steps, history.records(0, revision), { gaps, finished, scheduled, end }, pause);
}

/** Writes records with the values of their entries. */
export async function writeRestored(
  deps: SourceDeps,
  backend: Backend,
  logs: readonly SalvagedLog[],
  records: readonly RestoredRecord[],
): Promise<void> {
  // Each record follows the stored ones of its revision, and precedes the empty record that marks the last revision.
  let sub = subMax - records.length;
  const write = ({ key, revision, put }: RestoredRecord, fields: Partial<mvccpb.KeyValue>) => {
    const record = mvccpb.KeyValue.encode(mvccpb.KeyValue.create({ key: latin1ToBytes(key), ...fields }));
    backend.putRevision(revision, sub++, put === undefined, copyBytes(record));
  };
  const puts = new Map(records.flatMap((record) => (record.put ? [[record.key, record] as const] : [])));
  for (const record of records) {
    if (record.put === undefined) write(record, {});
    await backend.whenBelow();
  }
  if (puts.size === 0) return;
  const firstIndex = records.reduce((lowest, { put }) => Math.min(lowest, put?.index ?? lowest), Infinity);
  const chain = new EntryChain(logs, firstIndex - 1);
  await chain.visit(
    deps,
    (entry) => {
      for (const request of writesOf(requestOf(entry) ?? {}).puts) {
        const record = puts.get(latin1FromBytes(request.key));
        if (record?.put?.index !== entry.index) continue;
        const { revision: modRevision, put } = record;
        if (put.fingerprint !== fingerprintOf(request) || !puts.delete(record.key)) continue;
        const { lease, create: createRevision = modRevision, version = 1 } = put;
        write(record, { value: request.value, createRevision, modRevision, version, lease });
      }
    },
    async () => await backend.whenBelow(),
  );
}
