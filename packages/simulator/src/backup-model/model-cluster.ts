import { mvccpb } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';

/** The keys of one revision. A change without a version is a delete. */
export interface Revision {
  readonly revision: number;
  readonly changes: readonly mvccpb.KeyValue[];
  /** The simulated time. */
  readonly atMs: number;
}

export interface ClusterIds {
  readonly name: string;
  readonly clusterId: bigint;
  /** It is empty for a cluster of etcd. */
  readonly instance: string;
}

/** Writes keys so that equal texts mean equal keys, values, revisions and versions. */
export const keysText = (keys: Iterable<mvccpb.KeyValue>): string =>
  [...keys]
    .map(
      (one) =>
        `${latin1FromBytes(one.key)}=${latin1FromBytes(one.value)}@${one.createRevision},${one.modRevision},${one.version}`,
    )
    .sort()
    .join(' ');

export function applyChanges(keys: Map<string, mvccpb.KeyValue>, changes: Iterable<mvccpb.KeyValue>): void {
  for (const change of changes) {
    if (change.version === 0) keys.delete(latin1FromBytes(change.key));
    else keys.set(latin1FromBytes(change.key), change);
  }
}

/** One history of a cluster, with all that it has ever had. Copies of a cluster share the revisions before the copy. */
export class ModelCluster {
  readonly ids: ClusterIds;
  readonly revisions: Revision[] = [];
  /** Each version of the users has a number that no other one has. */
  readonly users: { readonly version: number; readonly atMs: number }[] = [{ version: 0, atMs: -Infinity }];
  compactRevision = 0;
  raftIndex = 4;
  raftTerm = 2;
  readonly listeners = new Set<() => void>();
  private readonly keys = new Map<string, mvccpb.KeyValue>();

  constructor(ids: ClusterIds) {
    this.ids = ids;
  }

  get revision(): number {
    return this.revisions.at(-1)?.revision ?? 1;
  }

  get usersVersion(): number {
    return this.users.at(-1)?.version ?? 0;
  }

  /** Puts the keys in one transaction, or deletes those that exist. */
  write(keys: readonly string[], isDelete: boolean, atMs: number): void {
    const revision = this.revision + 1;
    const changes = [...new Set(keys)].map((name) => {
      const [key, old] = [latin1ToBytes(name), this.keys.get(name)];
      if (isDelete && old !== undefined) return mvccpb.KeyValue.create({ key, modRevision: revision });
      const fields = { createRevision: old?.createRevision ?? revision, version: (old?.version ?? 0) + 1 };
      return mvccpb.KeyValue.create({ key, value: latin1ToBytes(this.ids.name), modRevision: revision, ...fields });
    });
    this.add({ revision, changes, atMs });
    this.raftIndex++;
    for (const listener of this.listeners) listener();
  }

  keysAt(revision: number): Map<string, mvccpb.KeyValue> {
    const keys = new Map<string, mvccpb.KeyValue>();
    for (const one of this.revisions) if (one.revision <= revision) applyChanges(keys, one.changes);
    return keys;
  }

  has(revision: number): boolean {
    return revision === 1 || this.revisions.some((one) => one.revision === revision);
  }

  revisionAt(atMs: number): number {
    return this.revisions.findLast((one) => one.atMs <= atMs)?.revision ?? 1;
  }

  /** Returns the versions of the users that the cluster has had since a time. */
  usersSince(atMs: number): number[] {
    return this.users.filter((_, i) => (this.users[i + 1]?.atMs ?? Infinity) > atMs).map(({ version }) => version);
  }

  /** Returns a copy of the machines, as from an image of their disks. */
  clone(name: string): ModelCluster {
    const { compactRevision, raftIndex, raftTerm } = this;
    return Object.assign(this.copyUntil({ ...this.ids, name }, this.revision), {
      compactRevision,
      raftIndex,
      raftTerm,
    });
  }

  /** Returns a cluster that is restored from this one, with a new raft log. */
  restore(ids: ClusterIds, revision: number, bump: number, atMs: number): ModelCluster {
    const restored = this.copyUntil(ids, revision);
    if (bump > 0) restored.add({ revision: revision + bump, changes: [], atMs });
    restored.compactRevision = bump > 0 ? restored.revision : Math.min(revision, this.compactRevision);
    return restored;
  }

  private copyUntil(ids: ClusterIds, revision: number): ModelCluster {
    const copy = new ModelCluster(ids);
    for (const one of this.revisions) if (one.revision <= revision) copy.add(one);
    copy.users.push(...this.users.slice(1));
    return copy;
  }

  private add(revision: Revision): void {
    this.revisions.push(revision);
    applyChanges(this.keys, revision.changes);
  }
}
