/*
 * etcd takes its revision from the last record, so a restore writes a *marker* at its new revision. The marker is a
 * KeyValue with the empty key, which no client can read.
 *
 *     10 create_revision: the revision before the restore | 18 mod_revision: the new revision
 *
 * Early releases of etcd 3.6 find cached events by their mod revision, and would skip or repeat events around a marker
 * without one. A restore that compacts writes no bytes at all, as etcdutl does, so that both have the same hash.
 */
import { mvccpb } from '@quorate/api';

const createRevisionTag = 0x10;

export const encodeRestoreMarker = (previousRevision: number, revision: number): Uint8Array =>
  mvccpb.KeyValue.encode(mvccpb.KeyValue.create({ createRevision: previousRevision, modRevision: revision }));

/** Every other record begins with its key. */
export const isRestoreMarker = (record: Uint8Array): boolean => record.length === 0 || record[0] === createRevisionTag;
