// Bugs of the rules that keep clusters apart, and of the limits of a repair. Those that the model test does not draw
// name a unit test.
import { edit } from './edit.mjs';

const judge = 'instance/judge-instance.js';
const recognize = 'start/recognize-cluster.js';
const prove = 'start/prove-history.js';
const journal = 'start/repair-journal.js';
const startTest = 'autopilot/dist/start/member-start.test.js';
const journalTest = 'autopilot/dist/start/repair-journal.test.js';

/** @type {import('./edit.mjs').Mutation[]} */
export const histories = [
  {
    name: 'requests of another instance are served',
    why: 'The real volumes and an empty cluster mix their logs.',
    edits: [edit('instance/instance-handler.js', 'areCompatible(instance.current, other)', 'true')],
  },
  {
    name: 'restored member adopts any id',
    why: 'The members from before the restore undo it.',
    edits: [edit(judge, "origin !== 'restored'", 'true')],
  },
  {
    name: 'data without an id adopts any id',
    why: 'Its data is taken for an outdated copy of an empty cluster.',
    edits: [edit(judge, ' ?? objectToData(own, other)', '')],
  },
  {
    name: 'equal entries prove nothing',
    why: 'A member that has lost only its id waits for ever.',
    edits: [edit(judge, "log === 'same'", 'false')],
  },
  {
    name: 'forced cluster keeps its id',
    why: 'A removed member gives up writes that the forced cluster lacks.',
    edits: [edit('bootstrap/open-storage.js', 'await recordForcedStart(deps, layout, ids);', '')],
  },
  {
    name: 'id is proposed while a member is silent',
    why: 'One cluster gets two ids, and loses that member.',
    edits: [edit('instance/instance-monitor.js', 'id === memberId || reports.some(', 'true || reports.some(')],
  },
  {
    name: 'repair ignores the instance',
    why: 'A damaged directory is moved aside for another history.',
    edits: [edit(prove, 'ownInstance.id !== undefined && ownInstance.id === witness.instance.id', 'true')],
  },
  {
    name: 'any cluster that makes contact is joined',
    why: 'A new cluster of one at a reused address becomes a member.',
    edits: [edit(recognize, '!isNamed &&', 'false &&')],
  },
  {
    name: 'cluster token is not compared',
    why: 'A wrong --join makes a voter of production.',
    edits: [edit(recognize, '!hasOwnId && !tokens.includes(flags.clusterToken)', 'false')],
  },
  {
    name: 'refused join token keeps the id',
    why: 'A stranger takes the id of a dead member.',
    edits: [edit(recognize, 'statuses.length > 0 &&', 'false &&')],
  },
  {
    name: 'name is not compared',
    why: 'A stranger replaces a dead member.',
    edits: [edit(recognize, 'listed.name === flags.name', 'true')],
  },
  {
    name: 'log of --wal-dir is not checked',
    why: 'The log of one history is applied to the database of another.',
    test: 'storage/dist/datadir/instance-file.test.js',
    edits: [edit('datadir/instance-file.js', 'isPair && isSameId', 'true')],
  },
  {
    name: 'candidate counts after a gap',
    why: 'A member that has missed the first candidate takes the second.',
    test: 'server/dist/membership/instance/cluster-instance.test.js',
    edits: [edit('instance/cluster-instance.js', 'this.watchedIndex <= candidate.afterIndex', 'true')],
  },
  {
    name: 'other keys are repaired without an instance',
    why: 'An empty cluster of etcd replaces the real data.',
    test: startTest,
    edits: [edit(prove, "damage?.kind !== 'different'", 'true')],
  },
  {
    name: 'member that is ahead is repaired',
    why: 'A majority from old images replaces the newest data.',
    test: startTest,
    edits: [edit(prove, "damage?.kind === 'ahead'", 'false')],
  },
  {
    name: 'entries are not compared before a repair',
    why: 'A cluster that etcd has forced replaces writes that it lacks.',
    test: startTest,
    edits: [edit('start/member-start.js', 'await hasForked(', 'false && await hasForked(')],
  },
  {
    name: 'request of an empty member is not recorded',
    why: 'After a crash the only founder forms a second cluster.',
    test: startTest,
    edits: [edit('start/place-search.js', 'replaces !== 0n', 'false')],
  },
  {
    name: 'copy of another instance is deleted',
    why: 'The only files of another history are gone.',
    test: journalTest,
    edits: [edit(journal, 'before.copy?.instanceId === instanceId', 'true')],
  },
  {
    name: 'future repairs do not count',
    why: 'One wrong clock lifts the limit of repairs.',
    test: journalTest,
    edits: [edit(journal, 'Math.floor(startMs)', 'Number.MIN_SAFE_INTEGER')],
  },
  {
    name: 'unreadable record has no repairs',
    why: 'A failing disk lifts the limit of repairs.',
    test: journalTest,
    edits: [edit(journal, '[Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]', '[]')],
  },
  {
    name: 'permanent learner blocks a repair',
    why: 'A wiped voter waits for ever.',
    test: 'autopilot/dist/members/decisions.test.js',
    edits: [edit('members/decide-change.js', 'former !== undefined && isLasting', 'false')],
  },
  {
    name: 'failed initial check is forgotten',
    why: 'A member serves keys that no majority has confirmed.',
    test: 'autopilot/dist/autopilot.test.js',
    edits: [edit('members/hash-comparison.js', '!this.needsMajority', 'true')],
  },
  {
    name: 'repair uses the URL of the flags',
    why: 'After member update the leader never finds the member.',
    test: 'autopilot/dist/start/own-urls.test.js',
    edits: [edit('start/own-urls.js', 'reached !== undefined', 'false')],
  },
  {
    name: 'leader accepts entries that it lacks',
    why: 'It crashes after a majority has gone back to old disks.',
    test: 'replica/dist/lost-log/lost-log-guard.test.js',
    edits: [edit('lost-log/lost-log-guard.js', '!this.rejectUnknownEntries(message)', 'true')],
  },
].map((mutation) => ({ ...mutation, name: `histories: ${mutation.name}`, seeds: 200, model: 'autopilot' }));
