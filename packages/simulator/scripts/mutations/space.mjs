// Bugs of the autopilot's compactions and alarms, which unit tests detect.
import { edit } from './edit.mjs';

const alarmsTest = 'autopilot/dist/alarms/alarms.test.js';

/** @type {import('./edit.mjs').Mutation[]} */
export const space = [
  {
    name: 'live data counts as history',
    why: 'If current values fill 75% of the quota, the autopilot compacts the whole history.',
    test: 'autopilot/dist/space/decide-compaction.test.js',
    edits: [edit('space/decide-compaction.js', 'historyBytes >= freeBytes', 'true')],
  },
  {
    name: 'client that compacts is overtaken',
    why: 'The autopilot compacts although a client such as Kubernetes compacts regularly. The watches of that client lose revisions that they need.',
    test: 'autopilot/dist/space/decide-compaction.test.js',
    edits: [edit('space/decide-compaction.js', 'clientCompacts ? isFull(', 'false ? isFull(')],
  },
  {
    name: 'alarm of a member that is down stays',
    why: 'The NOSPACE alarm of a member that is down is never disarmed.',
    test: alarmsTest,
    edits: [edit('alarms/no-space-alarms.js', '?.isWorking === false', '?.isWorking === null')],
  },
  {
    name: 'CORRUPT ends without a majority',
    why: 'The autopilot disarms the alarm although no majority has equal keys. Writes continue on data that may be wrong.',
    test: alarmsTest,
    edits: [edit('alarms/corrupt-alarms.js', "verdict !== 'agrees'", 'false')],
  },
  {
    name: 'CORRUPT from before a restore ends',
    why: 'All members were restored from a damaged member. The autopilot disarms the alarm, and all members serve the same wrong data.',
    test: alarmsTest,
    edits: [edit('alarms/corrupt-alarms.js', '!cluster.isRemoved(id)', 'false')],
  },
].map((mutation) => ({ ...mutation, name: `space: ${mutation.name}`, seeds: 1, model: 'autopilot' }));
