import { noMetrics, silentLogger } from '@quorate/base';
import { type InitialMember, type MemberInfo, makeBootstrap, type Sha1 } from '@quorate/state-machine';
import { layoutOf } from '@quorate/storage';
import { type RestoreDeps, restoreSnapshot } from 'quorate/parts';

export type RestoreNodeDeps = Omit<RestoreDeps, 'logger' | 'metrics'> & { readonly sha1: Sha1 };

export interface RestoreSettings {
  readonly name: string;
  readonly initialCluster: readonly InitialMember[];
  readonly token: string;
  readonly bumpRevision: number;
  /** The bump compacts nothing. */
  readonly leavesGap?: boolean;
}

const snapshotPath = 'snapshot.db';

/** Puts a snapshot on the disk of a node, and restores it with the code of `quorate utl snapshot restore`. */
export async function restoreNode(deps: RestoreNodeDeps, bytes: Uint8Array, settings: RestoreSettings): Promise<void> {
  const { name, initialCluster, token, bumpRevision, leavesGap = false } = settings;
  const file = await deps.disk.open(snapshotPath, { write: true, create: true });
  await file.write([bytes], 0);
  await file.close();
  const bootstrap = makeBootstrap(deps.sha1, initialCluster, token);
  const own = bootstrap.members.find((each) => each.name === name) as MemberInfo;
  const member = { memberId: own.id, clusterId: bootstrap.clusterId, bootstrap };
  await restoreSnapshot(
    { ...deps, logger: silentLogger, metrics: noMetrics },
    {
      snapshotPath,
      layout: layoutOf(`${name}.etcd`),
      member,
      bumpRevision,
      marksCompacted: bumpRevision > 0 && !leavesGap,
      walSegmentBytes: 65_536,
    },
  );
  await deps.disk.remove(snapshotPath);
}
