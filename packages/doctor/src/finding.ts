/** The severities, worst first. A note does not change the exit code. */
export const severities = ['critical', 'warning', 'note'] as const;
export type Severity = (typeof severities)[number];

/** Scripts depend on these codes. Findings of equal severity are printed in this order. */
export const findingCodes = [
  'cluster-unreachable',
  'cluster-id-mismatch',
  'history-mismatch',
  'majority-lost',
  'disk-full',
  'disk-hangs',
  'no-leader',
  'reads-fail',
  'hash-mismatch',
  'revision-mismatch',
  'key-mismatch',
  'auth-revision-mismatch',
  'divergent-entries',
  'alarm-corrupt',
  'alarm-nospace',
  'certificate-invalid',
  'auth-off',
  'join-token-missing',
  'member-down',
  'member-hangs',
  'member-lost-log',
  'member-not-started',
  'peers-not-connected',
  'peer-url-loopback',
  'peer-url-differs',
  'member-without-leader',
  'member-fails-reads',
  'no-failure-tolerated',
  'leader-mismatch',
  'member-list-mismatch',
  'gap-not-compacted',
  'client-port-open',
  'peer-port-open',
  'setting-differs',
  'quota-near',
  'disk-nearly-full',
  'memory-near',
  'clients-refused',
  'disk-damaged',
  'member-lagging',
  'member-slow',
  'event-loop-slow',
  'disk-slow',
  'certificate-expiring',
  'endpoint-unreachable',
  'member-not-examined',
  'learner-not-promoted',
  'even-voters',
  'never-compacted',
  'fragmented',
  'downgrade-in-progress',
  'release-unsupported',
  'alarm-during-move',
  'learner-listed-as-voter',
  'v2-keys',
  'patch-outdated',
  'empty-password',
  'invalid-grant',
  'name-not-utf8',
  'v2-api',
  'stricter-permissions',
  'version-skew',
] as const;

/** An instruction, with the commands that carry it out. */
export interface Step {
  readonly text: string;
  /** The facts to know before the step. */
  readonly details?: readonly string[];
  readonly commands: readonly string[];
}

export interface Finding {
  readonly code: (typeof findingCodes)[number];
  readonly severity: Severity;
  readonly summary: string;
  /** The members that the finding is about. */
  readonly members: readonly bigint[];
  readonly steps: readonly Step[];
  /** The member to recover from after a lost majority. */
  readonly recoverFrom?: bigint;
}

/** A check that could not be made, for all members or for some. */
export interface Skipped {
  readonly check:
    | 'quorum'
    | 'connections'
    | 'lag'
    | 'hashes'
    | 'gaps'
    | 'alarms'
    | 'space'
    | 'prefixes'
    | 'disk'
    | 'keys'
    | 'auth-revisions'
    | 'releases'
    | 'v2-keys'
    | 'users'
    | 'open-ports'
    | 'authentication';
  readonly reason: string;
}

/** The good result of a check that a user waits for. */
export interface Confirmation {
  readonly subject: Extract<Skipped['check'], 'keys' | 'auth-revisions' | 'releases' | 'v2-keys' | 'users'> | 'scrub';
  readonly summary: string;
  readonly members: readonly bigint[];
}

export type Result = Finding | Skipped | Confirmation;

export const step = (text: string, ...commands: string[]): Step => ({ text, commands });

export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** A list in a finding has at most so many items. */
export const shownItemsMax = 10;

/** Returns the first items of a list, and says how many follow. */
export function firstOf(items: readonly string[], total = items.length): string[] {
  const shown = items.slice(0, shownItemsMax);
  return total > shown.length ? [...shown, `and ${total - shown.length} more`] : shown;
}

/** Groups items by a key. The largest group is the first. */
export function groupsOf<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): [Item, ...Item[]][] {
  return ([...Map.groupBy(items, keyOf).values()] as [Item, ...Item[]][]).sort((a, b) => b.length - a.length);
}
