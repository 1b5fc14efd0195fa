import { attempt } from '@quorate/base';
import { leaseIdOf } from './arguments.ts';

/** Describes the values of an option. */
interface OptionType {
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  /** Without this option, the call would do more than with any value. */
  readonly rejectsUndefined?: true;
  /** These options contradict this one. */
  readonly excludes?: readonly string[];
}

/** The options of a call, by their names. */
export type KnownOptions = Readonly<Record<string, OptionType>>;

const typeOf = (expected: string, accepts: OptionType['accepts']): OptionType => ({ expected, accepts });
const isPem = (value: unknown): boolean => typeof value === 'string' || ArrayBuffer.isView(value);

/** The codec or the code that reads such an option rejects wrong values. */
const any = typeOf('any value', () => true);
const flag = typeOf('true or false', (value) => typeof value === 'boolean');
const text = typeOf('a string', (value) => typeof value === 'string');
const callback = typeOf('a function', (value) => typeof value === 'function');
const count = typeOf('an integer of at least 0', (value) => Number.isSafeInteger(value) && (value as number) >= 0);
const positive = typeOf('a positive number', (value) => typeof value === 'number' && value > 0);
const size = typeOf('an integer of at least 1', (value) => value !== 0 && count.accepts(value));
const seconds = typeOf('a positive, finite number', (value) => Number.isFinite(value) && positive.accepts(value));
/** The time that is left until a deadline may be negative. */
const duration = typeOf('a number', (value) => typeof value === 'number' && !Number.isNaN(value));
const order = typeOf(
  'ascending or descending',
  (value) => typeof value === 'string' && /^(?:asc|desc)(?:ending)?$/i.test(value),
);
const pem = typeOf('a path or a PEM text', isPem);
const ifRevision: OptionType = {
  ...typeOf('a revision, or 0 for a missing key, as in entry?.modRevision ?? 0', count.accepts),
  rejectsUndefined: true,
};

const signal = {
  // As for `fetch`, null means no signal.
  signal: typeOf(
    'an AbortSignal, such as controller.signal',
    (value) => value === null || callback.accepts((value as { addEventListener?: unknown }).addEventListener),
  ),
};
const call = { ...signal, timeoutMs: duration };
const read = { ...call, revision: count, serializable: flag };
const filters = {
  keysOnly: flag,
  sortBy: text,
  order,
  limit: typeOf(count.expected, (value) => value === Number.POSITIVE_INFINITY || count.accepts(value)),
  minModRevision: count,
  maxModRevision: count,
  minCreateRevision: count,
  maxCreateRevision: count,
};
const deleteSettings = { previous: flag };
const leaseSettings = {
  lease: typeOf('a lease or its id', (value) => attempt(() => leaseIdOf(value as bigint)) !== undefined),
  keepLease: { ...flag, excludes: ['lease', 'ttlSeconds'] },
  ttlSeconds: { ...seconds, excludes: ['lease'] },
};
const putSettings = { ...leaseSettings, previous: flag };
const snapshotWatch = { ...call, previous: flag, progress: flag, snapshot: flag, only: text };
const campaign = { ...signal, ttlSeconds: seconds, waitMs: duration };

export const knownOptions = {
  signal,
  call,
  read,
  filters,
  deleteSettings,
  putSettings,
  snapshotWatch,
  campaign,
  none: {},
  range: { ...read, ...filters, pageSize: size },
  put: { ...call, ...putSettings, ifRevision },
  atomicPut: { ...leaseSettings, ifRevision },
  atomicGet: { ...call, serializable: flag },
  atomicRange: { ...call, keysOnly: flag },
  atomicUpdate: leaseSettings,
  atomically: { ...call, withRevision: flag },
  update: { ...call, ...putSettings },
  delete: { ...call, ...deleteSettings },
  commit: { ...call, idempotent: flag, onRepeat: callback },
  watch: { ...snapshotWatch, fromRevision: count },
  lock: { ...campaign, etcd3: flag, limit: size },
  tryLock: { ...signal, ttlSeconds: seconds, etcd3: flag, limit: size },
  lead: { ...signal, ttlSeconds: seconds, value: any },
  mirror: { ...signal, copyValues: flag },
  ready: { ...signal, waitMs: duration },
  register: { ...call, ttlSeconds: seconds, onChange: callback },
  runCoordinator: { retentionSeconds: seconds, timeoutMs: positive },
  compact: { ...call, physical: flag },
  rawCall: {
    ...call,
    policy: typeOf('one of callPolicies', (value) => flag.accepts((value as { isWrite?: unknown } | null)?.isWrite)),
    onRepeat: callback,
  },
  stream: { ...signal, needsLeader: flag, staysOpen: flag, responseBytesMax: positive },
  timeToLive: { ...call, keys: flag },
  members: { ...call, serializable: flag },
  addMember: { ...call, isLearner: flag },
  memberCall: { ...call, endpoint: text },
  hashKeys: { ...call, endpoint: text, revision: count },
  connect: {
    credentials: any,
    tls: any,
    onWarning: callback,
    lookup: callback,
    timeoutMs: positive,
    findMembersMs: positive,
    keepaliveMs: positive,
    connectTimeoutMs: positive,
    responseBytesMax: positive,
  },
  credentials: { user: { ...text, excludes: ['token'] }, password: text, token: any },
  tls: {
    ca: typeOf(`${pem.expected}, or a list of them`, (value) => [value].flat().every(isPem)),
    cert: pem,
    key: pem,
    serverName: text,
    skipVerification: flag,
  },
} satisfies Record<string, KnownOptions>;
