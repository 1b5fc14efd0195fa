import type { Descent, History } from '@quorate/api';

const origins = ['founded', 'restored', 'forced', 'upgraded', 'joined', 'unknown'] as const;

/**
 * Tells the history of one cluster from all others (docs/decisions/0027). A cluster id cannot do that, because it is a
 * hash of flags.
 *
 * Until a member knows the id, `origin` tells how its own directory began: `founded`, `restored`, `joined`, or
 * `unknown` for a directory without the file, as that of etcd or of a preview build.
 */
export interface Instance {
  readonly origin: (typeof origins)[number];
  /** The revision that was restored. */
  readonly revision?: number;
  /** 16 random hexadecimal digits. */
  readonly id?: string;
}

export const unknownInstance: Instance = { origin: 'unknown' };

/** Returns the form that members send each other, such as `founded`, `restored@57` or `forced/8e9e05c52164694d`. */
export function instanceText({ origin, revision, id }: Instance): string {
  return `${origin}${revision === undefined ? '' : `@${revision}`}${id === undefined ? '' : `/${id}`}`;
}

/** Returns undefined if the text is invalid. */
export function instanceFromText(text: string): Instance | undefined {
  const [, name, revision, id] = /^([a-z]+)(?:@(\d{1,16}))?(?:\/([\da-f]{16}))?$/.exec(text) ?? [];
  const origin = origins.find((each) => each === name);
  if (origin === undefined) return undefined;
  return {
    origin,
    ...(revision === undefined ? {} : { revision: Number(revision) }),
    ...(id === undefined ? {} : { id }),
  };
}

/** Returns the recorded facts about the data of a member. */
export const historyOfMember = ({
  clusterId,
  instance,
  descent,
  revision,
}: {
  readonly clusterId?: bigint | undefined;
  readonly instance?: Instance | undefined;
  readonly descent?: Descent | undefined;
  readonly revision?: number | undefined;
}): History => ({ clusterId: clusterId?.toString(16), instance: instance?.id, descent, revision });

/** Tells whether the directory began with a log of its own, and its cluster has no id yet. */
export const isBeginning = ({ origin, id }: Instance): boolean =>
  id === undefined && (origin === 'founded' || origin === 'restored');

/** Tells whether two members may exchange entries. A member that lacks the id of the other must adopt it first. */
export function areCompatible(one: Instance, other: Instance): boolean {
  if (one.id !== undefined || other.id !== undefined) return one.id === other.id;
  return !isBeginning(one) || !isBeginning(other) || instanceText(one) === instanceText(other);
}

const originTexts = {
  founded: 'founded empty',
  restored: 'restored',
  forced: 'continued from one member',
  upgraded: 'older than its id',
  joined: 'copied from other members',
  unknown: 'its directory has no valid file quorate.instance, as after etcd',
};

/** Describes an instance for a person. */
export function describeInstance({ origin, revision, id }: Instance): string {
  const details = `${originTexts[origin]}${revision === undefined ? '' : ` at revision ${revision}`}`;
  return `${id === undefined ? 'a history without an instance id' : `the instance ${id}`} (${details})`;
}
