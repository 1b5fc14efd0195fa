import { utf8ToBytes } from '@quorate/base';
import { quotaBytesOf } from '@quorate/state-machine';
import { formatDuration } from '@quorate/text-formats';
import type { Secret } from '../../auth/secret.ts';
import type { MemberConfig } from '../../config/config.ts';
import type { MemberDeps } from '../../contracts/member-deps.ts';

/** A setting that all members of a cluster should agree on. */
export interface Setting {
  /** Equivalent flags have the same value. The metrics show the value, so it contains no secret. */
  readonly value: string;
  /** The part of the setting that the value leaves out. */
  readonly secret?: Secret | undefined;
}

type Deps = Pick<MemberDeps, 'joinToken' | 'tokens' | 'sha256'>;

const none = 'none';

const limitText = (bytes = Number.POSITIVE_INFINITY): string => (Number.isFinite(bytes) ? String(bytes) : none);

/** Returns the bytes of a limit, or undefined if the value is invalid. */
export function parseLimit(value: string | undefined): number | undefined {
  if (value === none) return Number.POSITIVE_INFINITY;
  return /^\d+$/.test(value ?? '') ? Number(value) : undefined;
}

/** Returns the settings by the names of their flags. It omits a setting that has no effect on this member. */
export function ownSettings(deps: Deps, config: MemberConfig): ReadonlyMap<string, Setting> {
  const { joinToken, tokens } = deps;
  const tokenType = config.authToken.split(',')[0] || none;
  const settings = new Map<string, Setting>([
    ['quota-backend-bytes', { value: limitText(quotaBytesOf(config.quotaBytes)) }],
    ['memory-limit', { value: limitText(config.memoryLimitBytes) }],
    ['max-request-bytes', { value: String(config.requestBytesMax) }],
    ['max-txn-ops', { value: String(config.txnOpsMax) }],
    ['auto-compaction-retention', { value: retentionText(config) }],
    ['heartbeat-interval', { value: String(config.heartbeatMs) }],
    ['election-timeout', { value: String(config.electionMs) }],
    ['auth-token', { value: tokenType, secret: tokens.secret }],
    ['write-limits', writeLimitsSetting(deps, config)],
  ]);
  if (tokenType === 'simple') settings.set('auth-token-ttl', { value: String(config.authTokenTtlSeconds) });
  // A permanent learner runs without the autopilot, and so without the token.
  if (config.autopilot !== undefined) {
    settings.set('join-token-file', { value: joinToken === undefined ? none : 'a token', secret: joinToken });
    settings.set('remove-dead-voters-after', { value: formatDuration(config.autopilot.deadAfterMs ?? 0) });
  }
  return settings;
}

function retentionText({ autoCompaction: policy, keepsAllHistory }: MemberConfig): string {
  if (policy === undefined) return keepsAllHistory ? '0' : 'unset';
  return policy.mode === 'periodic' ? formatDuration(policy.retentionMs) : `${policy.retention} revisions`;
}

/** The metrics must not reveal the users and the prefixes of the limits. */
function writeLimitsSetting({ sha256 }: Deps, { writeLimits }: MemberConfig): Setting {
  if (writeLimits === undefined) return { value: none };
  const lines = writeLimits.map(({ name, scope, mode, max }) =>
    JSON.stringify([name, 'user' in scope ? scope : scope.prefix.toHex(), mode, max]),
  );
  const sign = (text: string) => {
    const digest = sha256();
    digest.update(utf8ToBytes([text, ...lines.toSorted()].join('\n')));
    return digest.finish().toHex();
  };
  return {
    value: `${lines.length} limit${lines.length === 1 ? '' : 's'}`,
    secret: { sign, verify: (text, signature) => sign(text) === signature },
  };
}
