// Bugs of the autopilot's compactions and alarms, which unit tests detect.
import { edit } from './edit.mjs';

const alarmsTest = 'autopilot/dist/alarms/alarms.test.js';

/** @type {import('./edit.mjs').Mutation[]} */
export const space = [
  {
    name: 'live data counts as history',
    why: 'A database that is 75% full loses all its history.',
    test: 'autopilot/dist/space/decide-compaction.test.js',
    edits: [edit('space/decide-compaction.js', 'superseded.bytes >= freeBytes', 'true')],
  },
  {
    name: 'client that compacts is overtaken',
    why: 'The watches of Kubernetes lose their revisions.',
    test: 'autopilot/dist/space/decide-compaction.test.js',
    edits: [edit('space/decide-compaction.js', 'clientCompacts ? isFull(', 'false ? isFull(')],
  },
  {
    name: 'alarm of a member that is down stays',
    why: 'NOSPACE never ends.',
    test: alarmsTest,
    edits: [edit('alarms/no-space-alarms.js', '?.isConnected !== false', '?.isConnected !== null')],
  },
  {
    name: 'CORRUPT ends without a majority',
    why: 'Writes continue on data that may be wrong.',
    test: alarmsTest,
    edits: [edit('alarms/corrupt-alarms.js', "verdict !== 'agrees'", 'false')],
  },
  {
    name: 'CORRUPT from before a restore ends',
    why: 'All members serve the same wrong data.',
    test: alarmsTest,
    edits: [edit('alarms/corrupt-alarms.js', '!cluster.isRemoved(id)', 'false')],
  },
].map((mutation) => ({ ...mutation, name: `space: ${mutation.name}`, seeds: 1, model: 'autopilot' }));
