import { getHeapSpaceStatistics } from 'node:v8';
import { type Clock, PeriodicTask } from '@quorate/base';

const mebibyte = 1024 * 1024;
const checkEveryMs = 200;
/** Below this size, the collections would move more of the changes that wait for a commit to the old generation. */
const usedBytesMin = 5 * mebibyte;
/** A young generation of this size has served a heavy load. It keeps its memory, so early collections save nothing. */
const residentBytesMax = 20 * mebibyte;

/** The size of the objects in V8's young generation, and the memory that it has used so far. */
export interface YoungSize {
  readonly usedBytes: number;
  readonly residentBytes: number;
}

export interface YoungGeneration {
  size(): YoungSize;
  collect(): void;
}

/**
 * Collects V8's young generation early while the load is light. V8 enlarges that generation under any lasting load, and
 * then waits until it is full. Its garbage and the buffers of that garbage would take 15 MiB more. A smaller maximum
 * would make a heavy load more expensive, which fills the generation between two checks and so ends the early
 * collections.
 */
export class YoungCollector {
  private readonly task: PeriodicTask;

  constructor(clock: Clock, young: YoungGeneration) {
    const check = (): void => {
      const { usedBytes, residentBytes } = young.size();
      if (usedBytes >= usedBytesMin && residentBytes <= residentBytesMax) young.collect();
    };
    this.task = new PeriodicTask(clock, checkEveryMs, check, 'approximate');
    this.task.start();
  }

  close(): void {
    this.task.stop();
  }
}

/** Returns undefined if the process has started without `--expose-gc`. */
export function youngGenerationOfV8(): YoungGeneration | undefined {
  const { gc } = globalThis;
  return gc && { size: sizeOfNewSpace, collect: () => void gc({ type: 'minor' }) };
}

function sizeOfNewSpace(): YoungSize {
  const space = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
  return { usedBytes: space?.space_used_size ?? 0, residentBytes: space?.physical_space_size ?? 0 };
}
