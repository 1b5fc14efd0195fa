import type { Action, NodeAction, Settings } from '../model/actions.ts';
import type { Claim, StepClaim } from './claims.ts';

/** A lesson cannot know the numbers of messages, so it drops all that a node has in flight. */
export type LessonAction = Action | { readonly kind: 'drop-from'; readonly node: number };

/** A stretch of a run: some actions, and then all steps up to the first at which the claims of `until` hold. */
export interface Stretch {
  readonly actions?: readonly LessonAction[];
  readonly until: readonly Claim[];
}

export interface Scene extends Stretch {
  /** The caption. caption.ts describes its code and highlights. */
  readonly text: string;
  /** The step that the text is about. The page names its function, because the last step may be any other step. */
  readonly about: StepClaim;
  /** What the text says about the last step of the scene. The tests check it. */
  readonly claims: readonly Claim[];
  /** What the text says does not happen in any step of the scene. */
  readonly never?: readonly Claim[];
  /** The node whose details the page shows; by default the node of {@link about}. */
  readonly shows?: number;
}

export interface Lesson {
  /** The name in links. */
  readonly id: string;
  readonly title: string;
  /** The caption before the first scene. */
  readonly introduction: string;
  readonly settings?: Partial<Settings>;
  /** What has happened before the lesson begins. */
  readonly setup: readonly Stretch[];
  readonly scenes: readonly Scene[];
}

export const at = (node: number, kind: NodeAction['kind']): NodeAction => ({ kind, node });
export const cutOff = (...nodes: number[]): Action => ({ kind: 'partition', cutOff: nodes });

/** Without both options a follower votes as soon as it is asked, so a lesson can choose each leader. */
export const plainElections = { preVote: false, checkQuorum: false };

export const bootstrapped: Stretch = { until: [{ node: 'all', applied: 3 }, { idle: true }] };

/** n1 leads in term 2, and all logs have the terms 1 1 1 2. */
export const elected: readonly Stretch[] = [
  bootstrapped,
  { actions: [at(1, 'timeout')], until: [{ node: 'all', applied: 4 }, { idle: true }] },
];
