import { type Counter, majorityValue, messageOf } from '@quorate/base';
import { EntryKind } from '../format/entries.ts';
import { ignoreOutcome, type NodeContext } from '../node-context.ts';
import { emptyDirectoryAdvice, ReplicaError } from '../replica-error.ts';
import { SnapshotStream } from '../state/snapshot-stream.ts';
import { type Description, isOtherCluster } from './description.ts';
import { markDiverged } from './diverged-mark.ts';
import { survey } from './survey.ts';
import type { ClusterTaskDeps } from './version-upgrade.ts';

/** Two comparisons are this many election timeouts apart, and this many times as long as a digest takes. */
const pauseElections = 10;
const pauseFactor = 200;
/** Until a node has taken a digest, it estimates the duration from the size of its snapshot. */
const bytesPerMs = 500_000;
/** A node asks the others for their digests this often. */
const surveysMax = 60;

/**
 * Compares the states of all nodes after one entry of the log, and stops this node if a majority of the voters has
 * another state.
 */
export class StateComparison {
  digest: Description['digest'];
  private readonly context: NodeContext;
  private readonly deps: ClusterTaskDeps;
  private readonly outcomes: Readonly<Record<'equal' | 'undecided', Counter>>;
  private last: { readonly atMs: number; readonly position: number; readonly sessions: string };
  private durationMs: number | undefined;
  private isDigesting = false;
  private surveysLeft = 0;
  private hasWarned = false;

  constructor(context: NodeContext, deps: ClusterTaskDeps) {
    this.context = context;
    this.deps = deps;
    this.last = { atMs: context.deps.clock.nowMs(), position: -1, sessions: '' };
    const counter = (outcome: string) =>
      context.metrics.counter(
        'replica_state_comparisons_total',
        'Comparisons of the state of this node with the states of the other nodes.',
        { outcome },
      );
    this.outcomes = { equal: counter('equal'), undecided: counter('undecided') };
  }

  /** Call it when the state is that of an entry that asks for a comparison. */
  takeDigest(): void {
    const { deps, settings, user } = this.context;
    const { cluster, appliedIndex: index } = this.deps.state;
    if (this.isDigesting || !settings.compareStates) return;
    const startMs = deps.clock.nowMs();
    this.last = { atMs: startMs, position: cluster.position, sessions: this.sessions() };
    this.isDigesting = true;
    const digest = async () => {
      const stream = new SnapshotStream(user, cluster);
      this.digest = { index, value: await stream.digest().finally(() => stream.close()) };
      this.surveysLeft = surveysMax;
    };
    void digest()
      // The next snapshot reports a failure of the machine.
      .catch((error: unknown) => deps.detailLogger.warn('cannot compare the state', { error: messageOf(error) }))
      .then(() => {
        this.isDigesting = false;
        this.durationMs = deps.clock.nowMs() - startMs;
      });
  }

  /** @throws ReplicaError replica/diverged */
  async check(): Promise<void> {
    if (this.isDue()) this.deps.loop.proposeAsLeader(EntryKind.flush, Uint8Array.of(1), ignoreOutcome);
    if (this.surveysLeft > 0 && !this.isDigesting) await this.compare();
  }

  private isDue(): boolean {
    const { deps, settings } = this.context;
    const { loop, state } = this.deps;
    const { atMs, position, sessions } = this.last;
    if (!loop.isLeader || !settings.compareStates || this.isDigesting || state.cluster.membership.current.length < 2)
      return false;
    const durationMs = this.durationMs ?? state.lastSnapshot.bytes / bytesPerMs;
    if (deps.clock.nowMs() - atMs < Math.max(pauseElections * settings.electionMs, pauseFactor * durationMs))
      return false;
    return position !== state.cluster.position || sessions !== this.sessions();
  }

  /** A new process has built its state again, also in an idle cluster. */
  private sessions(): string {
    return this.deps.state.cluster.nodes.all.map(({ id }) => id).join();
  }

  private async compare(): Promise<void> {
    const { settings, deps } = this.context;
    const [own, { position }] = [this.deps.describe(), this.last];
    const { voters } = this.deps.state.cluster.membership;
    this.surveysLeft--;
    const { responses } = await survey(this.context, voters);
    if (this.digest !== own.digest) return;
    // The snapshots of two versions of a machine may differ.
    const comparable = [own, ...responses.map(({ description }) => description)].filter(
      (one) =>
        voters.some(({ id }) => id === one.id) &&
        !isOtherCluster(own, one) &&
        one.version === own.version &&
        one.digest?.index === own.digest?.index,
    );
    const digests = comparable.map(({ digest }) => digest?.value);
    const majority = majorityValue(digests, voters.length);
    if (majority === undefined && comparable.length < voters.length) return;
    this.surveysLeft = 0;
    if (majority !== undefined && majority !== own.digest?.value) {
      const ids = comparable.filter(({ digest }) => digest?.value === majority).map(({ id }) => id);
      const error = new ReplicaError(
        'replica/diverged',
        `after command ${position} the state of node ${settings.id} differs from that of the nodes ${ids.join(', ')}, so it stops. ` +
          `The machine may have changed without a new version, or apply may depend on more than its arguments. ${emptyDirectoryAdvice} ` +
          'Keep the moved directory: a snapshot can spread a wrong state to the majority.',
      );
      await markDiverged(deps.disk, settings, error).catch(() => {});
      throw error;
    }
    this.outcomes[majority === undefined ? 'undecided' : 'equal'].add(1);
    if (majority === undefined && !this.hasWarned) {
      deps.logger.error('the states of the nodes differ, and no majority tells which one is right', { position });
    }
    this.hasWarned = majority === undefined;
  }
}
