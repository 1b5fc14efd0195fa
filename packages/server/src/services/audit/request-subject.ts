import { type MessageCodec, services } from '@quorate/api';
import { boundedText } from '@quorate/base';
import { shownLengthMax, textOf, tryDecode } from './request-keys.ts';

type Fields = Readonly<Record<string, unknown>>;

const { Auth, Cluster, KV, Lease, Maintenance } = services;
/** Only these fields are logged, so that no new field can reveal a value or a password. */
const shownFields = [
  'name',
  'user',
  'role',
  'perm',
  'permType',
  'key',
  'rangeEnd',
  'id',
  'ttl',
  'peerUrls',
  'isLearner',
  'memberId',
  'targetId',
  'action',
  'alarm',
  'version',
  'revision',
];

const requests = new Map<string, MessageCodec<object>>(
  [
    ...[Auth, Cluster, Maintenance].flatMap(({ methods }) => Object.values(methods)),
    Lease.methods.LeaseGrant,
    Lease.methods.LeaseRevoke,
    KV.methods.Compact,
  ].map(({ path, request }) => [path, request as MessageCodec<object>]),
);

/** Returns the user, role, permission, lease or member that a request is about. */
export function subjectOf(path: string, message: Uint8Array): Fields | undefined {
  const codec = requests.get(path);
  const request = codec && tryDecode(codec, message);
  const subject = request && show(codec, request as Fields);
  return subject && Object.keys(subject).length > 0 ? subject : undefined;
}

function show(codec: MessageCodec<object>, message: Fields): Fields {
  const fields = codec.fields.filter(({ key }) => shownFields.includes(key) && message[key] !== undefined);
  return Object.fromEntries(
    fields.map(({ key, name, message: inner, values }) => {
      const value = message[key];
      if (inner !== undefined) return [name, show(inner(), value as Fields)];
      return [name, Object.entries(values ?? {}).find(([, number]) => number === value)?.[0] ?? showValue(value)];
    }),
  );
}

function showValue(value: unknown): unknown {
  if (value instanceof Uint8Array) return textOf(value);
  // The tools print the ids of leases and members in this form.
  if (typeof value === 'bigint') return value.toString(16);
  return typeof value === 'string' || Array.isArray(value) ? boundedText(String(value), shownLengthMax) : value;
}
