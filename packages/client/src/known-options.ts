/** Describes the values of an option. */
interface OptionType {
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
}

/** The options of a call, by their names. */
export type KnownOptions = Readonly<Record<string, OptionType>>;

/** The code that reads such an option rejects wrong values. */
const any: OptionType = { expected: 'any value', accepts: () => true };
const flag: OptionType = { expected: 'true or false', accepts: (value) => typeof value === 'boolean' };
const count: OptionType = {
  expected: 'an integer of at least 0',
  accepts: (value) => Number.isInteger(value) && (value as number) >= 0,
};
const positive: OptionType = {
  expected: 'a positive number',
  accepts: (value) => typeof value === 'number' && value > 0,
};
const notNegative: OptionType = {
  expected: 'a number of at least 0',
  accepts: (value) => value === 0 || positive.accepts(value),
};
const order: OptionType = {
  expected: 'ascending or descending',
  accepts: (value) => value === 'ascending' || value === 'descending',
};

const signal = { signal: any };
const call = { ...signal, timeoutMs: positive };
const read = { ...call, revision: count, serializable: flag };
const filters = {
  keysOnly: flag,
  sortBy: any,
  order,
  limit: notNegative,
  minModRevision: count,
  maxModRevision: count,
  minCreateRevision: count,
  maxCreateRevision: count,
};
const deleteSettings = { previous: flag };
const putSettings = { lease: any, keepLease: flag, previous: flag, ttlSeconds: positive };
const snapshotWatch = { ...call, previous: flag, progress: flag, snapshot: flag, only: any };
const campaign = { ...signal, ttlSeconds: positive, waitMs: notNegative };

export const knownOptions = {
  signal,
  call,
  read,
  filters,
  deleteSettings,
  putSettings,
  snapshotWatch,
  campaign,
  prefix: { prefix: any },
  interval: { from: any, to: any },
  range: { ...read, ...filters, pageSize: positive },
  put: { ...call, ...putSettings, ifRevision: count },
  atomicPut: { lease: any, keepLease: flag, ttlSeconds: positive, ifRevision: count },
  atomicRange: { ...call, keysOnly: flag },
  atomicUpdate: { lease: any, keepLease: flag, ttlSeconds: positive },
  atomically: { ...call, withRevision: flag },
  update: { ...call, ...putSettings },
  delete: { ...call, ...deleteSettings },
  commit: { ...call, idempotent: flag, onRepeat: any },
  watch: { ...snapshotWatch, fromRevision: count },
  lock: { ...campaign, etcd3: flag, limit: any },
  lead: { ...signal, ttlSeconds: positive, value: any },
  mirror: { ...signal, copyValues: flag },
  ready: { ...signal, waitMs: positive },
  register: { ...call, ttlSeconds: positive, onChange: any },
  runCoordinator: { retentionSeconds: any, timeoutMs: positive },
  compact: { ...call, physical: flag },
  rawCall: { ...call, policy: any, onRepeat: any },
  stream: { ...signal, needsLeader: flag, staysOpen: flag, responseBytesMax: positive },
  timeToLive: { ...call, keys: flag },
  members: { ...call, serializable: flag },
  addMember: { ...call, isLearner: flag },
  memberCall: { ...call, endpoint: any },
  hashKeys: { ...call, endpoint: any, revision: count },
  connect: {
    credentials: any,
    tls: any,
    onWarning: any,
    lookup: any,
    timeoutMs: positive,
    findMembersMs: positive,
    keepaliveMs: positive,
    connectTimeoutMs: positive,
    responseBytesMax: positive,
  },
  credentials: { user: any, password: any, token: any },
  tls: { ca: any, cert: any, key: any, serverName: any, skipVerification: flag },
} satisfies Record<string, KnownOptions>;
