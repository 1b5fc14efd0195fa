import { formatDuration } from '@quorate/text-formats';
import { defaults, type SettingReader } from './setting-reader.ts';

const deadElectionsMin = 5;

export interface AutopilotConfig {
  /** The peer URLs of the cluster to join, besides those of the initial cluster. */
  readonly joinUrls: readonly string[];
  /** It is empty if there is no token. */
  readonly joinTokenFile: string;
  /** No retention is configured, so the autopilot compacts. */
  readonly compacts: boolean;
  /** `--initial-cluster-token` is set, even if to its default. */
  readonly hasClusterToken?: boolean;
  /** It is undefined if the autopilot removes no dead voters. */
  readonly deadAfterMs?: number | undefined;
  /** The member never forms a cluster. */
  readonly onlyJoins: boolean;
  /** It overrides `leaderPriority` of the member's configuration. */
  readonly leaderPriority?: number;
  /** This process has run the member before, so the cluster exists even if all directories are gone. */
  readonly hasRun?: boolean;
}

/** Returns undefined if the autopilot is off. */
export function readAutopilot(read: SettingReader): AutopilotConfig | undefined {
  if (!read.bool('autopilot')) return undefined;
  const joinUrls = read.urls('join').map(({ href }) => href);
  const hasFounders = ['initial-cluster', 'discovery-srv', 'discovery-endpoints'].some((name) => read.isSet(name));
  return {
    joinUrls,
    joinTokenFile: read.text('join-token-file'),
    compacts: !read.isSet('auto-compaction-retention'),
    hasClusterToken: read.isSet('initial-cluster-token'),
    leaderPriority: read.number('leader-priority'),
    deadAfterMs: read.durationMs('remove-dead-voters-after') || undefined,
    onlyJoins: read.text('initial-cluster-state') === 'existing' || (joinUrls.length > 0 && !hasFounders),
  };
}

export function problemWithAutopilot(read: SettingReader): string | undefined {
  const deadAfterMs = read.durationMs('remove-dead-voters-after');
  if (deadAfterMs !== 0 && !read.bool('autopilot')) return '--remove-dead-voters-after needs --autopilot';
  // A shorter silence may be an election or a slow response.
  const deadAfterMsMin = deadElectionsMin * read.number('election-timeout');
  if (deadAfterMs !== 0 && deadAfterMs < deadAfterMsMin)
    return `--remove-dead-voters-after must be 0, or at least ${deadElectionsMin} election timeouts (${formatDuration(deadAfterMsMin)})`;
  const flag = ['join', 'join-token-file'].find((name) => read.text(name) !== defaults.get(name));
  return flag === undefined || read.bool('autopilot') ? undefined : `--${flag} needs --autopilot`;
}
