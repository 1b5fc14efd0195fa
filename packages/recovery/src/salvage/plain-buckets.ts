import { authpb, decodeStored, etcdserverpb, leasepb } from '@quorate/api';
import { attempt, equalBytes, latin1FromBytes } from '@quorate/base';
import type { DamagedTree, LeafElement } from '@quorate/bbolt';
import { decodeConfStateJson, decodeMember, leaseKey, memberIdText, parseVersion } from '@quorate/state-machine';
import { BucketId, bucketNames, decodeDescent, MetaKey, type PlainBucketId } from '@quorate/storage';
import { positionOfKey } from './positions.ts';

type Check = (key: Uint8Array, value: Uint8Array) => unknown;

const isNumber = (value: Uint8Array): boolean => value.length === 8 && value[0] === 0 && (value[1] as number) < 32;
const isVersion = (value: Uint8Array): boolean => parseVersion(latin1FromBytes(value)) !== undefined;
const isRevision = (value: Uint8Array): boolean => positionOfKey(value) !== undefined;
const byName =
  (checks: Record<string, (value: Uint8Array) => unknown>): Check =>
  (key, value) =>
    new Map(Object.entries(checks)).get(latin1FromBytes(key))?.(value);

/** A pair is plausible if its check returns a true value. A member could not start with most other pairs. */
const checks: Record<PlainBucketId, Check> = {
  [BucketId.alarm]: (key) => etcdserverpb.AlarmMember.decode(key),
  [BucketId.auth]: byName({
    authEnabled: (value) => value.length === 1 && (value[0] as number) <= 1,
    authRevision: isNumber,
  }),
  [BucketId.authRoles]: (key, value) => equalBytes(decodeStored(authpb.Role, value).name, key),
  [BucketId.authUsers]: (key, value) => equalBytes(decodeStored(authpb.User, value).name, key),
  [BucketId.cluster]: byName({ clusterVersion: isVersion, downgrade: (value) => JSON.parse(latin1FromBytes(value)) }),
  [BucketId.lease]: (key, value) => equalBytes(leaseKey(decodeStored(leasepb.Lease, value).id), key),
  [BucketId.members]: (key, value) => memberIdText(decodeMember(value).id) === latin1FromBytes(key),
  [BucketId.membersRemoved]: (key) => /^[\da-f]{1,16}$/.test(latin1FromBytes(key)),
  [BucketId.meta]: byName({
    [MetaKey.consistentIndex]: isNumber,
    [MetaKey.term]: isNumber,
    [MetaKey.confState]: decodeConfStateJson,
    [MetaKey.scheduledCompactRevision]: isRevision,
    [MetaKey.finishedCompactRevision]: isRevision,
    [MetaKey.storageVersion]: isVersion,
    [MetaKey.descent]: decodeDescent,
  }),
};

export const plainBucketIds = Object.keys(checks).map(Number) as PlainBucketId[];
export const authBucketIds: readonly PlainBucketId[] = [BucketId.auth, BucketId.authRoles, BucketId.authUsers];

/** Yields the plausible pairs of a bucket, and undefined where some may be missing. */
export function* pairsOf(tree: DamagedTree, id: PlainBucketId): Generator<LeafElement | undefined> {
  for (const pair of tree.elements(bucketNames[id]))
    yield pair?.isBucket === false && attempt(() => checks[id](pair.key, pair.value)) ? pair : undefined;
}

export function valueIn(tree: DamagedTree, id: PlainBucketId, name: string): Uint8Array | undefined {
  return [...pairsOf(tree, id)].find((pair) => pair !== undefined && latin1FromBytes(pair.key) === name)?.value;
}
