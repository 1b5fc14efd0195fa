import { emptyBytes } from './entry.ts';
import { RaftError } from './errors.ts';
import { quote } from './quote.ts';

/** The effect of a change on one node, with the numbers of the protocol's `ConfChangeType`. */
export const ConfChangeType = {
  /** Makes the node a voter. It may be a new node or a learner. */
  AddNode: 0,
  /** Removes the node, which may be a voter or a learner. */
  RemoveNode: 1,
  /** Changes nothing in raft. The application can use this type to change its own data about the node, in `context`. */
  UpdateNode: 2,
  /**
   * Makes the node a learner, which gets the log but has no vote. It may be a new node or a voter (section 4.2.1 of
   * Ongaro's Raft thesis).
   */
  AddLearnerNode: 3,
} as const;
export type ConfChangeType = (typeof ConfChangeType)[keyof typeof ConfChangeType];

/**
 * Selects how a change of several nodes moves from the old configuration to the new configuration (section 6 of the
 * Raft paper, 4.3 of Ongaro's Raft thesis). The numbers are those of the protocol's `ConfChangeTransition`.
 */
export const ConfChangeTransition = {
  /**
   * Uses a simple change if at most one voter changes, and otherwise a joint configuration that the leader leaves
   * automatically.
   */
  Auto: 0,
  /** Uses a joint configuration that the leader leaves automatically. */
  JointImplicit: 1,
  /** Uses a joint configuration until the application proposes an empty change. */
  JointExplicit: 2,
} as const;
export type ConfChangeTransition = (typeof ConfChangeTransition)[keyof typeof ConfChangeTransition];

/** The older form of a change, for one node (section 4.1 of the thesis). */
export interface ConfChange {
  /** The application's own number of the change, or 0. Raft does not read it. */
  readonly id: bigint;
  /** The effect on the node. */
  readonly type: ConfChangeType;
  /** The id of the node. With 0 the change has no effect. */
  readonly nodeId: bigint;
  /** The application's own bytes. Raft does not read them. */
  readonly context: Uint8Array;
}

/** The change of one node in a {@link ConfChangeV2}. */
export interface ConfChangeSingle {
  /** The effect on the node. */
  readonly type: ConfChangeType;
  /** The id of the node. With 0 this part has no effect. */
  readonly nodeId: bigint;
}

/**
 * A change of any number of nodes. With an empty `changes` list, the change makes the cluster leave a joint
 * configuration.
 */
export interface ConfChangeV2 {
  /** Selects whether the change uses a joint configuration, and how the cluster leaves it. */
  readonly transition: ConfChangeTransition;
  /** The changes in the order in which they are applied. */
  readonly changes: readonly ConfChangeSingle[];
  /** The application's own bytes. Raft does not read them. */
  readonly context: Uint8Array;
}

/** A change in either form. Only a `ConfChangeV2` has `changes`. */
export type AnyConfChange = ConfChange | ConfChangeV2;

/** Tells whether the change is a `ConfChangeV2`. */
export function isConfChangeV2(change: AnyConfChange): change is ConfChangeV2 {
  return 'changes' in change;
}

/** Creates a change of one node. The defaults are id 0 and no context. */
export function createConfChange(init: Pick<ConfChange, 'type' | 'nodeId'> & Partial<ConfChange>): ConfChange {
  return { id: init.id ?? 0n, type: init.type, nodeId: init.nodeId, context: init.context ?? emptyBytes };
}

/** Creates a change of several nodes. The defaults are `Auto`, no changes and no context. */
export function createConfChangeV2(init: Partial<ConfChangeV2>): ConfChangeV2 {
  return {
    transition: init.transition ?? ConfChangeTransition.Auto,
    changes: init.changes ?? [],
    context: init.context ?? emptyBytes,
  };
}

/** Converts a change to the newer form, which has no id. A change that already has this form is returned unchanged. */
export function toConfChangeV2(change: AnyConfChange): ConfChangeV2 {
  if (isConfChangeV2(change)) return change;
  return {
    transition: ConfChangeTransition.Auto,
    changes: [{ type: change.type, nodeId: change.nodeId }],
    context: change.context,
  };
}

/** Tells whether the change leaves a joint configuration. */
export function isLeaveJoint(change: ConfChangeV2): boolean {
  return change.transition === ConfChangeTransition.Auto && change.changes.length === 0;
}

/**
 * Returns undefined for a simple change. Otherwise the change uses a joint configuration, and the result tells whether
 * the leader leaves it automatically (`autoLeave`). More than one change always needs a joint configuration, because
 * changes that are safe one at a time may be unsafe together.
 */
export function jointTransition(change: ConfChangeV2): { autoLeave: boolean } | undefined {
  if (change.transition === ConfChangeTransition.Auto && change.changes.length <= 1) return undefined;
  return { autoLeave: change.transition !== ConfChangeTransition.JointExplicit };
}

const changeLetters = ['v', 'r', 'u', 'l'] as const;

/**
 * Describes changes as tokens separated by blanks: `v1` makes a voter, `l1` makes a learner, `r1` removes, `u1`
 * updates.
 */
export function describeConfChanges(changes: readonly ConfChangeSingle[]): string {
  return changes.map((change) => `${changeLetters[change.type] ?? 'unknown'}${change.nodeId}`).join(' ');
}

function refuse(text: string): never {
  throw new RaftError('raft/invalid-conf-change', text);
}

/**
 * Parses the output of {@link describeConfChanges}. The scenario files of the tests quote the error messages of this
 * function.
 * @throws {RaftError} raft/invalid-conf-change
 */
export function parseConfChanges(text: string): ConfChangeSingle[] {
  const tokens = text.split(/\s+/).filter((token) => token !== '');
  return tokens.map((token) => {
    if (token.length < 2) refuse(`unknown token ${token}`);
    const type = changeLetters.indexOf(token.charAt(0) as (typeof changeLetters)[number]);
    if (type < 0) refuse(`unknown input: ${token}`);
    return { type: type as ConfChangeType, nodeId: parseNodeId(token.slice(1)) };
  });
}

function parseNodeId(text: string): bigint {
  if (!/^\d+$/.test(text)) refuse(`strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`);
  const id = BigInt(text);
  if (id >= 1n << 64n) refuse(`strconv.ParseUint: parsing "${text}": value out of range`);
  return id;
}

const transitionNames = [
  'ConfChangeTransitionAuto',
  'ConfChangeTransitionJointImplicit',
  'ConfChangeTransitionJointExplicit',
] as const;
const changeTypeNames = [
  'ConfChangeAddNode',
  'ConfChangeRemoveNode',
  'ConfChangeUpdateNode',
  'ConfChangeAddLearnerNode',
] as const;

/**
 * Describes a change of either form for log lines. The text always has the form of a `ConfChangeV2`:
 * `transition:… changes:{…}`.
 */
export function describeConfChange(change: AnyConfChange): string {
  const { transition, changes, context } = toConfChangeV2(change);
  const parts = changes.map(({ type, nodeId }) => ` changes:{type:${changeTypeNames[type]} node_id:${nodeId}}`);
  if (context.length > 0) parts.push(` context:${quote(context)}`);
  return `transition:${transitionNames[transition]}${parts.join('')}`;
}
