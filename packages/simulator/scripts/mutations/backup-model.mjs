// Bugs of the continuous backup, which its model test detects.
import { edit } from './edit.mjs';

/** @type {import('./edit.mjs').Mutation[]} */
export const backupModel = [
  {
    name: 'ended timeline expires at once',
    why: 'A machine that returns empty after a long pause deletes the history before it.',
    edits: [edit('job/retention.js', 'if (isOver)', 'if (true)')],
  },
  {
    name: 'last state of a history expires',
    why: 'The backup of an empty cluster replaces the only one with data.',
    edits: [edit('job/retention.js', 'usable.length > 0 && (', 'false && (')],
  },
  {
    name: 'retention follows the wall clock',
    why: 'A clock that jumps a year ahead deletes the history.',
    edits: [
      edit('job/clocks.js', 'startRunMs - clock.nowMs()', 'startRunMs - clock.wallMs()'),
      edit('job/clocks.js', 'this.clock.nowMs() + this.offsetMs', 'this.clock.wallMs() + this.offsetMs'),
      edit('job/clocks.js', 'runMs - this.clock.nowMs()', 'runMs - this.clock.wallMs()'),
    ],
  },
  {
    name: 'pause counts in full',
    why: 'A clock that is set ahead between two runs deletes the history.',
    edits: [edit('job/retention.js', 'Math.min(wallMs, retentionMs * pauseShare)', 'wallMs')],
  },
  {
    name: 'age of a snapshot follows the wall clock',
    why: 'A clock that was ahead for seconds stops all snapshots.',
    edits: [edit('job/snapshot-keeper.js', 'deps.run.next() - last.runMs', 'deps.wall.read().wallMs - last.timeMs')],
  },
  {
    name: 'snapshots are ordered by the wall clock',
    why: 'A deleted user comes back.',
    edits: [edit('catalog/timeline.js', 'comparePlaces(a, b) || a.timeMs', 'a.high - b.high || a.timeMs')],
  },
  {
    name: 'latest timeline has the latest time',
    why: 'After the clock was corrected, a restore takes an older timeline.',
    edits: [
      edit(
        'restore/pin-moment.js',
        'const succession = new Succession(timelines);',
        'const succession = new Succession(timelines.map((one) => ({ ...one, runMs: 0 })));',
      ),
    ],
  },
  {
    name: 'times of two clocks are mixed',
    why: 'A restore to a time gives the revision of another time.',
    edits: [edit('job/clocks.js', 'Math.abs(byMs) > jumpMs', 'false')],
  },
  {
    name: 'timeline that grows stays a predecessor',
    why: 'A restore takes the other one of two clusters with equal ids.',
    edits: [edit('catalog/succession.js', ' && end.runMs <= runMs && end.revision <= revision', '')],
  },
  {
    name: 'new timeline follows all others',
    why: 'After a restart, the cluster of a stopped job is no longer offered.',
    edits: [edit('job/choose-timeline.js', 'likely.length === 1 ? [...likely] : []', '[...latest]')],
  },
  {
    name: 'copies of a cluster keep one timeline',
    why: 'Two healthy jobs write a timeline that cannot be restored.',
    edits: [edit('job/target-keeper.js', 'await this.divergence.find(found)', '[]')],
  },
  {
    name: 'missing files are not noticed',
    why: 'A job without its snapshot stays healthy.',
    edits: [edit('job/target-keeper.js', 'snapshots.takePeriod(period);', '')],
  },
  {
    name: 'stop does not wait for users',
    why: 'A change of users before SIGTERM is dropped.',
    edits: [edit('job/open-timeline.js', 'Math.min(writer.savedUntilMs, snapshots.usersMs)', 'writer.savedUntilMs')],
  },
].map((mutation) => ({ ...mutation, name: `backup: ${mutation.name}`, seeds: 200, model: 'backup' }));
