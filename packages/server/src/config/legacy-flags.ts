/** Describes what a flag of an older etcd does today. */
export type LegacyEffect =
  | { readonly type: 'renamed'; readonly name: string }
  | { readonly type: 'gate'; readonly gate: string }
  /** The flag sets another one to `value` if it is true. */
  | { readonly type: 'switch'; readonly name: string; readonly value: string }
  /** Values other than `off` ask for a part of etcd v2. */
  | {
      readonly type: 'v2';
      readonly off: string;
      readonly reason: string;
      readonly refuses: 'as-flag-or-at-first-start' | 'as-flag';
    }
  | { readonly type: 'none' };

export interface LegacyFlag {
  readonly name: string;
  /** The default is the name. */
  readonly fileKey?: string;
  readonly kind: 'string' | 'bool' | 'int' | 'uint' | 'duration' | 'list' | 'enum';
  readonly values?: readonly string[];
  readonly effect: LegacyEffect;
}

const promoted = (name: string, kind: LegacyFlag['kind']): LegacyFlag => ({
  name: `experimental-${name}`,
  kind,
  effect: { type: 'renamed', name },
});
const gated = (name: string, gate: string): LegacyFlag => ({
  name: `experimental-${name}`,
  kind: 'bool',
  effect: { type: 'gate', gate },
});
const unused = (name: string, kind: LegacyFlag['kind']): LegacyFlag => ({ name, kind, effect: { type: 'none' } });

/** etcd 3.7 ignores the variable and the key too, and the sample configuration file of 3.5 has `enable-v2: true`. */
const v2Api = {
  type: 'v2',
  reason: 'Quorate has no v2 API; move its clients and keys to v3, and remove the setting',
  refuses: 'as-flag',
} as const;

/** etcd 3.4, 3.5 or 3.6 has these flags, and 3.7 does not. */
export const legacyFlags: readonly LegacyFlag[] = [
  promoted('backend-bbolt-freelist-type', 'string'),
  promoted('bootstrap-defrag-threshold-megabytes', 'uint'),
  promoted('compact-hash-check-time', 'duration'),
  promoted('compaction-batch-limit', 'int'),
  promoted('compaction-sleep-interval', 'duration'),
  promoted('corrupt-check-time', 'duration'),
  promoted('distributed-tracing-address', 'string'),
  promoted('distributed-tracing-instance-id', 'string'),
  promoted('distributed-tracing-sampling-rate', 'int'),
  promoted('distributed-tracing-service-name', 'string'),
  promoted('downgrade-check-time', 'duration'),
  promoted('enable-distributed-tracing', 'bool'),
  promoted('max-learners', 'int'),
  promoted('memory-mlock', 'bool'),
  promoted('peer-skip-client-san-verification', 'bool'),
  { ...promoted('snapshot-catchup-entries', 'uint'), fileKey: 'experimental-snapshot-catch-up-entries' },
  promoted('warning-apply-duration', 'duration'),
  promoted('warning-unary-request-duration', 'duration'),
  promoted('watch-progress-notify-interval', 'duration'),
  gated('compact-hash-check-enabled', 'CompactHashCheck'),
  gated('enable-lease-checkpoint', 'LeaseCheckpoint'),
  gated('enable-lease-checkpoint-persist', 'LeaseCheckpointPersist'),
  gated('initial-corrupt-check', 'InitialCorruptCheck'),
  gated('stop-grpc-service-on-defrag', 'StopGRPCServiceOnDefrag'),
  gated('txn-mode-write-with-shared-buffer', 'TxnModeWriteWithSharedBuffer'),
  { name: 'log-output', kind: 'list', effect: { type: 'renamed', name: 'log-outputs' } },
  { name: 'debug', kind: 'bool', effect: { type: 'switch', name: 'log-level', value: 'debug' } },
  unused('discovery-proxy', 'string'),
  unused('log-package-levels', 'string'),
  unused('next-cluster-version-compatible', 'bool'),
  unused('proxy-dial-timeout', 'uint'),
  unused('proxy-failure-wait', 'uint'),
  unused('proxy-read-timeout', 'uint'),
  unused('proxy-refresh-interval', 'uint'),
  unused('proxy-write-timeout', 'uint'),
  { name: 'enable-v2', kind: 'bool', effect: { ...v2Api, off: 'false' } },
  { name: 'experimental-enable-v2v3', kind: 'string', effect: { ...v2Api, off: '' } },
  // A new member that ignored the next two would form a cluster of its own, and accept the writes that are meant for
  // another one.
  {
    name: 'proxy',
    kind: 'enum',
    values: ['off', 'on', 'readonly'],
    effect: {
      type: 'v2',
      off: 'off',
      refuses: 'as-flag-or-at-first-start',
      reason: 'Quorate has no v2 proxy; run "quorate grpc-proxy" or "quorate gateway" instead',
    },
  },
  {
    name: 'discovery',
    kind: 'string',
    effect: {
      type: 'v2',
      off: '',
      refuses: 'as-flag-or-at-first-start',
      reason:
        'Quorate has no v2 discovery; remove the setting if the member has its data, or use --discovery-endpoints and --discovery-token',
    },
  },
];
