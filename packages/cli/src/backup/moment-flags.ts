import { type Flag, flag } from '../command-line/flag.ts';

export const timelineFlag = flag(
  'timeline',
  'string',
  'the timeline (one unbroken history of a cluster) to read, if the backup has several histories',
);

/** These flags choose the keys of a moment. */
export const keysFlags: readonly Flag[] = [
  timelineFlag,
  flag('revision', 'uint', 'the last revision to include'),
  flag('time', 'string', 'the moment, such as "10m ago", 14:03:20 or 2026-12-26T14:03:20Z'),
  flag('snapshot', 'string', "the name of the backup's snapshot to start from; by default the last before the moment"),
];

/** A command that calls `chooseRestore` needs all these flags, because the printed choices contain them. */
export const momentFlags: readonly Flag[] = [
  ...keysFlags,
  flag(
    'users-from',
    'string',
    'the users and roles to restore, if they have changed since the moment: "latest", "moment" or the name of a snapshot',
  ),
];
