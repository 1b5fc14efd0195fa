import { CodedError, type Damage, hasCode, messageOf } from '@quorate/base';
import {
  checkOwnLog,
  type DirectoryState,
  hasLog,
  inspectDirectory,
  recoverAdvice,
  withAdvice,
} from '@quorate/recovery';
import { readInstanceRecord } from '@quorate/storage';
import { ActionLog } from '../actions.ts';
import { AutopilotClient } from '../protocol.ts';
import { Diagnosis, type FailedMember } from './diagnosis.ts';
import { OwnFiles } from './own-files.ts';
import {
  type Identity,
  PlaceSearch,
  type PlaceSearchDeps,
  type PlaceSearchOptions,
  restartCode,
} from './place-search.ts';
import { membersOfOwnHistory, objectToReplacement } from './prove-history.ts';
import { runningOf } from './survey.ts';

export interface MemberStartOptions extends PlaceSearchOptions {
  readonly forceNewCluster: boolean;
}

/** The member has no usable files. `failure` ends the start if no other member helps. */
export interface Unusable {
  readonly damage?: Damage;
  readonly failure?: unknown;
}

/** The steps that the autopilot adds to the start of a member. */
export class MemberStart {
  private readonly deps: PlaceSearchDeps;
  private readonly options: MemberStartOptions;
  private readonly client: AutopilotClient;
  private readonly diagnosis: Diagnosis;
  private readonly files: OwnFiles;
  private readonly log: ActionLog;
  /** Files that an operator has forced, or for which a recovery has a seat, are never replaced. */
  private mayReplace = false;

  constructor(deps: PlaceSearchDeps, options: MemberStartOptions) {
    this.deps = deps;
    this.options = options;
    this.client = new AutopilotClient(deps.peerClient, deps.joinToken);
    this.diagnosis = new Diagnosis(deps, options, this.client);
    this.files = new OwnFiles(deps, options.layout);
    this.log = new ActionLog(deps);
  }

  /**
   * Finishes an interrupted repair, and decides whether the member tries its files.
   * @param found the state of the directory at the start
   * @returns undefined if it does
   */
  async checkFiles(found: DirectoryState): Promise<Unusable | undefined> {
    const { files, deps, options } = this;
    const state = await this.finishRepair(found);
    await this.showLastRepair();
    // A repair would move both directories aside.
    if (state.kind === 'damaged' && state.hasLog) await checkOwnLog(deps, options.layout);
    if (options.forceNewCluster && hasLog(state)) {
      await this.checkForce();
      if (state.kind === 'damaged') await files.remember({ damage: undefined });
      return undefined;
    }
    switch (state.kind) {
      case 'incomplete':
        throw state.error;
      case 'empty':
        return state.join?.seat === undefined ? {} : undefined;
      case 'damaged':
        return { damage: state.damage, failure: state.error && withAdvice(state.error) };
      case 'restored':
      case 'forced':
      case 'complete':
        this.mayReplace = true;
        return undefined;
      default:
        return state satisfies never;
    }
  }

  /**
   * Returns the damage that the failure of an opening shows. Most damage shows only then.
   * @throws the failure, if a replacement does not help
   */
  async examineFailure(failure: unknown): Promise<Unusable> {
    if (!this.mayReplace) throw failure;
    if (!hasCode(failure, 'member/unfinished-bootstrap'))
      return { damage: await this.diagnosis.damageOf(failure), failure };
    // Such a log has no entry and no vote.
    await this.files.removeLog();
    return {};
  }

  /** Waits until the member may form the cluster or has a place in it, and then sets its damaged files aside. */
  findPlace({ damage, failure }: Unusable): Promise<Identity> {
    return this.searchFor(damage).run(failure);
  }

  /** Tells whether {@link findPlace} would replace a damaged database without a wait. It changes nothing. */
  async canReplace(): Promise<boolean> {
    return this.mayReplace && this.searchFor({ kind: 'unusable', text: 'the database is damaged' }).canJoin();
  }

  private searchFor(damage: Damage | undefined): PlaceSearch {
    const { files, deps, options, client, diagnosis, log } = this;
    return new PlaceSearch({ ...deps, client, diagnosis, files, log }, options, damage);
  }

  /** A time in the future comes from a wrong clock or an unreadable history, and would count as recent for ever. */
  private async showLastRepair(): Promise<void> {
    const timesMs = await this.files.history.load().then(
      (repairs) => repairs.timesMs,
      () => [],
    );
    this.log.showRepair(timesMs.findLast((timeMs) => timeMs <= this.deps.clock.wallMs()) ?? 0);
  }

  private async finishRepair(state: DirectoryState): Promise<DirectoryState> {
    if (state.kind !== 'incomplete' || state.program !== 'autopilot') return state;
    await this.files.finish();
    return inspectDirectory(this.deps, this.options.layout);
  }

  /**
   * Prepares the repair of a member that has failed while it ran.
   * @returns the error to report, which has {@link restartCode} if the member should start again
   */
  async explainFailure(error: unknown, failed: FailedMember): Promise<unknown> {
    try {
      let text = messageOf(error);
      // The paths may name the files of another member now.
      if (!hasCode(error, 'member/directory-lost')) {
        const damage = await this.prove(await this.diagnosis.damageOf(error, failed), failed, error);
        await this.files.history.update({ damage, peerUrls: failed.knownUrls });
        text = damage.text;
      }
      this.log.record('stop', text);
      return new CodedError(restartCode, text, { cause: error });
    } catch (other) {
      return other;
    }
  }

  /**
   * Returns the damage to mark. Files that are ahead need the mark, because the evidence ends as the others write on.
   * Files that merely may be the right ones get none, so that they open again once the others have their right
   * directories too.
   */
  private async prove(damage: Damage, { knownUrls, hasForked }: FailedMember, cause: unknown): Promise<Damage> {
    if (damage.kind !== 'different') return damage;
    const { deps, options } = this;
    const own = await readInstanceRecord(deps.disk, options.layout);
    const running = membersOfOwnHistory(own, runningOf(await this.diagnosis.surveyOthers(knownUrls)));
    // Old images, and a cluster that etcd has forced, have the instance id too.
    if (await hasForked(running.map(({ url }) => url))) return { ...damage, kind: 'ahead' };
    // Without any response the next start asks again, if the directory has an id that can prove something.
    if (running.length === 0 && own?.instance.id !== undefined) return damage;
    const objection = objectToReplacement(own, damage, running);
    if (objection === undefined) return damage;
    const text = `the autopilot changes nothing, because ${objection}. ${recoverAdvice.choose} The member has stopped for this reason: ${damage.text}`;
    throw new CodedError('member/no-repair', text, { cause });
  }

  private async checkForce(): Promise<void> {
    const peers = await this.diagnosis.surveyOthers([]);
    if (!(await this.diagnosis.hasMajority(peers))) return;
    const urls = runningOf(peers).map(({ url }) => url);
    throw new CodedError(
      'config/start',
      `the cluster has a majority, whose members --force-new-cluster would remove: start without that flag. Members respond at ${urls.join(', ')}. If this member cannot rejoin then, ${recoverAdvice.compare}`,
    );
  }
}
