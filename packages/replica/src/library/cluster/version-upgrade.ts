import { EntryKind } from '../format/entries.ts';
import { jsonBytes } from '../format/items.ts';
import { ignoreOutcome, type NodeContext, type NodeLoop } from '../node-context.ts';
import type { UserStateMachine } from '../state/user-state-machine.ts';
import { type Description, isOtherCluster } from './description.ts';
import { survey } from './survey.ts';

export interface ClusterTaskDeps {
  readonly loop: NodeLoop;
  readonly state: UserStateMachine;
  readonly describe: () => Description;
}

const warnEveryChecks = 600;

/** Lets the leader raise the version of the cluster's machine once every member has a newer one. */
export class VersionUpgrade {
  private readonly context: NodeContext;
  private readonly deps: ClusterTaskDeps;
  private checks = 0;

  constructor(context: NodeContext, deps: ClusterTaskDeps) {
    this.context = context;
    this.deps = deps;
  }

  async check(): Promise<void> {
    const { loop, state, describe } = this.deps;
    const { settings, deps } = this.context;
    const { membership, version: used, instance } = state.cluster;
    if (!loop.isLeader || instance === undefined || settings.version <= used) return;
    const { responses } = await survey(this.context, membership.current);
    const versionOf = (id: string) => {
      const description = id === settings.id ? describe() : responses.find((one) => one.id === id)?.description;
      return description?.id === id && !isOtherCluster(describe(), description) ? (description.version ?? 1) : used;
    };
    const { current } = state.cluster.membership;
    const version = Math.min(...current.map(({ id }) => versionOf(id)));
    if (version > used) loop.proposeAsLeader(EntryKind.version, jsonBytes(version), ignoreOutcome);
    else if (++this.checks % warnEveryChecks === 0) {
      const ids = current.map(({ id }) => id).filter((id) => versionOf(id) <= used);
      deps.logger.warn(`the cluster stays at version ${used} of the machine until these nodes run a newer one`, {
        ids,
      });
    }
  }
}
