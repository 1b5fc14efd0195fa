import { setFlagsFromString } from 'node:v8';
import { delay } from '@quorate/base';
import { unrefClock } from '@quorate/base/node';
import { maySetFlag, type Runtime } from './v8-flags.ts';

/**
 * By default a function runs 400 to 900 times before Maglev compiles it, and TurboFan follows after 3,000 calls. A
 * member with a few hundred requests a second then spends its first seconds in slow code, and the next ones in the
 * expensive compiler. A lower first threshold makes the requests of the first second wait for the compilation of a
 * thousand functions. A much higher last threshold leaves the code of a single write without TurboFan for many minutes.
 */
const thresholds = [
  '--invocation-count-for-maglev=100',
  '--minimum-invocations-after-ic-update=20',
  '--invocation-count-for-turbofan=8000',
];

const otherFlags = [
  // The sockets of Node.js have more than the default of four hidden classes, which makes each read slow.
  '--max-valid-polymorphic-map-count=10',
  // After a burst, V8 would create all entries in the old generation. Only a full collection frees their data then.
  '--no-allocation-site-pretenuring',
];

/** These are the versions of Node.js 24 to 26. */
const v8WithThresholds = /^1[34]\./;

/** Returns the flags for this runtime, without those that the user has set. */
export function optimizationFlags(runtime: Runtime): string[] {
  return [...thresholds, ...otherFlags].filter((flag) => maySetFlag(runtime, v8WithThresholds, flag));
}

const ration = { rounds: 120, closedMs: 470, openMs: 30 };

/**
 * For one minute, TurboFan accepts functions only in short intervals. Otherwise it takes a seventh of the processor
 * time of a member that is busy from its start. A function asks again whenever it reaches the threshold, so the hottest
 * ones get in first. A higher threshold would not end with that minute: a function keeps it when the flag changes.
 */
export async function rationTurboFan(wait = (ms: number) => delay(unrefClock, ms)): Promise<void> {
  if (!maySetFlag(process, v8WithThresholds, '--battery-saver-mode')) return;
  for (let round = 0; round < ration.rounds; round++) {
    setFlagsFromString('--battery-saver-mode');
    await wait(ration.closedMs);
    setFlagsFromString('--no-battery-saver-mode');
    await wait(ration.openMs);
  }
}

/**
 * Call it once the member serves. The start would compile code that runs only once, and V8 accepts cached code only
 * with the same flags.
 */
export function optimizeEarly(): void {
  for (const flag of optimizationFlags(process)) setFlagsFromString(flag);
  void rationTurboFan();
}
