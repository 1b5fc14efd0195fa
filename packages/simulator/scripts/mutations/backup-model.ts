// Bugs of the continuous backup, which its model test detects.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const backupModel: Mutation[] = [
  {
    name: 'ended timeline expires at once',
    why: 'A cluster starts with empty data after a long pause. The job at once deletes the backup of the earlier history.',
    detectedAt: 3,
    edits: [edit('job/retention.ts', 'if (isOver)', 'if (true)')],
  },
  {
    name: 'last state of a history expires',
    why: 'The job keeps the backup of an empty cluster, and deletes the only backup that has data.',
    detectedAt: 7,
    edits: [edit('job/retention.ts', 'usable.length > 0 && (', 'false && (')],
  },
  {
    name: 'retention follows the wall clock',
    why: 'If the clock jumps a year ahead, the job deletes the saved history.',
    detectedAt: 5,
    edits: [
      edit('job/clocks.ts', 'startRunMs - clock.nowMs()', 'startRunMs - clock.wallMs()'),
      edit('job/clocks.ts', 'this.clock.nowMs() + this.offsetMs', 'this.clock.wallMs() + this.offsetMs'),
      edit('job/clocks.ts', 'runMs - this.clock.nowMs()', 'runMs - this.clock.wallMs()'),
    ],
  },
  {
    name: 'pause counts in full',
    why: 'If the clock is set ahead between two runs of the job, the job deletes the saved history.',
    detectedAt: 7,
    edits: [edit('job/retention.ts', 'Math.min(wallMs, retentionMs * pauseShare)', 'wallMs')],
  },
  {
    name: 'age of a snapshot follows the wall clock',
    why: 'If the clock showed a future time for a few seconds, the job saves no more snapshots.',
    detectedAt: 5,
    edits: [
      edit('job/snapshot-keeper.ts', 'deps.run.next() - last.runMs', 'deps.wall.read().wallMs - last.timeMs'),
      edit('job/snapshot-keeper.ts', 'deps.clock.nowMs() >= this.throttle.nextMs', 'ageMs >= 0'),
    ],
  },
  {
    name: 'snapshots are ordered by the wall clock',
    why: 'A restore uses an older snapshot, so a deleted user exists again.',
    detectedAt: 20,
    edits: [edit('catalog/timeline.ts', 'comparePlaces(a, b) || a.timeMs', 'a.high - b.high || a.timeMs')],
  },
  {
    name: 'latest timeline has the latest time',
    why: 'After the clock was corrected, a restore takes an older timeline.',
    detectedAt: 2,
    edits: [
      edit(
        'restore/pin-moment.ts',
        'const succession = new Succession(timelines);',
        'const succession = new Succession(timelines.map((one) => ({ ...one, runMs: 0 })));',
      ),
    ],
  },
  {
    name: 'times of two clocks are mixed',
    why: 'A restore to a time gives the revision of another time.',
    detectedAt: 24,
    edits: [edit('job/clocks.ts', 'Math.abs(byMs) > jumpMs', 'false')],
  },
  {
    name: 'timeline that grows stays a predecessor',
    why: 'Two clusters with equal ids share a target, and a restore uses the timeline of the wrong cluster.',
    detectedAt: 2,
    edits: [edit('catalog/succession.ts', ' && end.runMs <= runMs && end.revision <= revision', '')],
  },
  {
    name: 'new timeline follows all others',
    why: 'A new timeline counts as the successor of all other timelines. So if the job of another cluster is stopped, a restore no longer offers the timeline of that cluster.',
    detectedAt: 125,
    edits: [edit('job/choose-timeline.ts', 'likely.length === 1 ? [...likely] : []', '[...latest]')],
  },
  {
    name: 'copies of a cluster keep one timeline',
    why: 'Two jobs write the changes of two copies of a cluster into one timeline. Both jobs report that they are healthy, but the timeline cannot be restored.',
    detectedAt: 9,
    edits: [edit('job/target-keeper.ts', 'await this.divergence.find(found)', '[]')],
  },
  {
    name: 'missing files are not noticed',
    why: 'A job reports that it is healthy, although its snapshot is missing from the target.',
    detectedAt: 179,
    edits: [edit('job/target-keeper.ts', 'snapshots.takePeriod(period);', '')],
  },
  {
    name: 'stop does not wait for users',
    why: 'The job does not save a change of users that happened shortly before SIGTERM.',
    detectedAt: 2,
    edits: [edit('job/open-timeline.ts', 'Math.min(writer.savedUntilMs, snapshots.usersMs)', 'writer.savedUntilMs')],
  },
].map((mutation) => ({ ...mutation, name: `backup: ${mutation.name}`, seeds: 200, model: 'backup' }));
