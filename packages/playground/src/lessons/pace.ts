// Many steps happen at the same simulated moment, so a scene has a timetable of its own.
import { isBusy, isPlainHeartbeat, syncedIndexOf } from '../model/queries.ts';
import type { Frame } from '../model/views.ts';

/** The simulated milliseconds in a second at normal speed, while the cluster is busy. */
export const normalSpeed = 36;
/** The changes of a scene share this time, within the limits for one change. */
const changesMs = 6000;
const holdMsMin = 350;
const holdMsMax = 900;
/** A scene spends at most this time on heartbeats and timers. */
const quietMsMax = 3000;

/** The real time for which the page shows a frame at normal speed. */
export interface Pace {
  /** The simulated time stands still. */
  readonly holdMs: number;
  /** The simulated time then advances to the next frame. */
  readonly travelMs: number;
}

/** Time passes faster while there is little to see. */
export function speedFactorOf({ around: { flights }, nodes }: Frame): number {
  if (nodes.some((node) => !node.isDiskStalled && isBusy(node))) return 1;
  if (flights.length === 0) return 16;
  return flights.every(({ message }) => isPlainHeartbeat(message)) ? 3 : 1;
}

/** Returns a text that changes with the roles, the logs, the requests and the faults. */
function pictureOf({ nodes, around }: Frame): string {
  const states = nodes.map((node) => {
    const { raft, wal, applied, isDiskStalled } = node;
    const log = raft && [raft.lastIndex, raft.lastTerm, raft.stableIndex, raft.committed, raft.log.snapshotIndex];
    const stored = [raft?.parts.storageEntries.at(-1)?.index, wal.syncedNumber, syncedIndexOf(node)];
    return [raft?.role, raft?.term, raft?.vote, log, stored, applied, isDiskStalled];
  });
  return JSON.stringify([states, around.cutOff, around.requests]);
}

/** Returns the pace of each frame from the end of the previous scene until before the end of this scene. */
export function paceOf(frames: readonly Frame[]): Pace[] {
  const pictures = frames.map(pictureOf);
  const steps = frames.slice(0, -1).map((frame, i) => {
    const factor = speedFactorOf(frame);
    const travelMs = (1000 * ((frames[i + 1] as Frame).atMs - frame.atMs)) / (normalSpeed * factor);
    // The first frame stays too, so that the reader can begin with the new caption.
    return { isChange: pictures[i] !== pictures[i - 1], isQuiet: factor > 1, travelMs };
  });
  const changes = steps.filter(({ isChange }) => isChange).length;
  const holdMs = Math.max(holdMsMin, Math.min(holdMsMax, changesMs / changes));
  const quietMs = steps.reduce((sum, { isQuiet, travelMs }) => sum + (isQuiet ? travelMs : 0), 0);
  const quietShare = Math.min(1, quietMsMax / quietMs);
  return steps.map(({ isChange, isQuiet, travelMs }) => ({
    holdMs: isChange ? holdMs : 0,
    travelMs: isQuiet ? travelMs * quietShare : travelMs,
  }));
}
