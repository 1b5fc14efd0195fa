// Bugs of the autopilot's compactions and alarms, which unit tests detect.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

const alarmsTest = 'autopilot/src/alarms/alarms.test.ts';

export const space: Mutation[] = [
  {
    name: 'live data counts as history',
    why: 'If current values fill 75% of the quota, the autopilot compacts the whole history.',
    test: 'autopilot/src/space/decide-compaction.test.ts',
    edits: [edit('space/decide-compaction.ts', 'historyBytes >= freeBytes', 'true')],
  },
  {
    name: 'client that compacts is overtaken',
    why: 'The autopilot compacts although a client such as Kubernetes compacts regularly. The watches of that client lose revisions that they need.',
    test: 'autopilot/src/space/decide-compaction.test.ts',
    edits: [edit('space/decide-compaction.ts', 'clientCompacts ? isFull(', 'false ? isFull(')],
  },
  {
    name: 'alarm of a member that is down stays',
    why: 'The NOSPACE alarm of a member that is down is never disarmed.',
    test: alarmsTest,
    edits: [edit('alarms/no-space-alarms.ts', '?.isWorking === false', '?.isWorking === null')],
  },
  {
    name: 'CORRUPT ends without a majority',
    why: 'The autopilot disarms the alarm although no majority has equal keys. Writes continue on data that may be wrong.',
    test: alarmsTest,
    edits: [edit('alarms/corrupt-alarms.ts', "verdict !== 'agrees'", 'false')],
  },
  {
    name: 'CORRUPT from before a restore ends',
    why: 'All members were restored from a damaged member. The autopilot disarms the alarm, and all members serve the same wrong data.',
    test: alarmsTest,
    edits: [edit('alarms/corrupt-alarms.ts', '!cluster.isRemoved(id)', 'false')],
  },
].map((mutation) => ({ ...mutation, name: `space: ${mutation.name}`, seeds: 1, model: 'autopilot' }));
