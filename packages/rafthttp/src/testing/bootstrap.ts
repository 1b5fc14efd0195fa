import { createHash } from 'node:crypto';
import { compareIds, type MemberInfo } from '@quorate/api';

export interface Bootstrap {
  readonly clusterId: bigint;
  readonly members: readonly MemberInfo[];
}

const idOf = (data: string | Uint8Array) => createHash('sha1').update(data).digest().readBigUInt64BE();

/** Returns a new cluster with the ids that etcd gives it. `peerUrls` holds the URL of each member by its name. */
export function makeBootstrap(peerUrls: Readonly<Record<string, string>>, token: string): Bootstrap {
  const members = Object.entries(peerUrls)
    .map(([name, url]) => ({ id: idOf(url + token), name, peerUrls: [url], clientUrls: [], isLearner: false }))
    .sort((a, b) => compareIds(a.id, b.id));
  const ids = Buffer.alloc(8 * members.length);
  for (const [i, { id }] of members.entries()) ids.writeBigUInt64BE(id, 8 * i);
  return { clusterId: idOf(ids), members };
}
