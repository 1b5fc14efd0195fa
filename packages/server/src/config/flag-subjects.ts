import { type Flag, flags } from './flag-table.ts';

/** A section of the help and of the reference. */
export interface FlagSubject {
  /** The argument of `quorate help`. */
  readonly topic: string;
  readonly title: string;
  readonly flags: readonly Flag[];
}

/**
 * Each subject with the names of its flags. `*` stands for any text. A flag belongs to the first subject that matches
 * it, and a test fails if no subject does.
 */
const subjectTable: readonly (readonly [topic: string, title: string, names: string])[] = [
  ['member', 'Member', 'name data-dir wal-dir config-file check-config shutdown-delay feature-gates version'],
  ['addresses', 'Addresses', 'listen-* *advertise-* socket-*'],
  [
    'cluster',
    'Cluster membership',
    'initial-cluster* strict-reconfig-check max-learners downgrade-* force-new-cluster',
  ],
  ['autopilot', 'Autopilot', 'autopilot* join* remove-dead-* leader-priority'],
  ['discovery', 'Discovery', 'discovery-*'],
  ['tls', 'TLS', '*cert-* *key-file *ca-file *crl-file *auto-tls peer-skip-* cipher-suites tls-*'],
  ['auth', 'Authentication', 'auth-* initial-auth initial-root-password-file bcrypt-cost audit-log'],
  ['clients', 'Limits for clients', 'write-limits max-txn-ops max-request-bytes max-concurrent-streams grpc-* watch-*'],
  ['http', 'HTTP', 'enable-dashboard enable-grpc-gateway cors host-whitelist'],
  ['space', 'Quota and compaction', 'quota-* auto-disarm-nospace *compaction-* bootstrap-defrag-*'],
  ['raft', 'Raft', 'heartbeat-interval *election-* pre-vote raft-* snapshot-*'],
  [
    'storage',
    'Storage',
    'backend-* max-snapshots max-wals scrub-* continue-* memory-* corrupt-* compact-hash-* unsafe-* v2-*',
  ],
  ['log', 'Log', 'logger log-* enable-log-rotation warning-*'],
  ['monitoring', 'Metrics, profiles and tracing', 'metrics count-load enable-pprof *distributed-tracing*'],
];

/** Returns the documented flags by subject. The last subject, `other`, exists only if a flag matches no subject. */
export function flagSubjects(): FlagSubject[] {
  let rest = flags.filter(({ status }) => status !== 'hidden' && status !== 'removed');
  return [...subjectTable, ['other', 'Other flags', '*'] as const].flatMap(([topic, title, names]) => {
    const pattern = new RegExp(`^(?:${names.replaceAll('*', '.*').replaceAll(' ', '|')})$`);
    const own = rest.filter(({ name }) => pattern.test(name));
    rest = rest.filter((flag) => !own.includes(flag));
    return own.length === 0 ? [] : [{ topic, title, flags: own }];
  });
}
