// A program that takes a lock and reports what it believes when its process continues after it was suspended.
import { connect } from '@quorate/client';

/** Messages to the parent process. */
export type HolderReport =
  | { readonly name: 'locked'; readonly token: number }
  | {
      readonly name: 'resumed';
      readonly isHeld: boolean;
      readonly hasWritten: boolean;
      readonly isSignalled: boolean;
    };

const intervalMs = 10;
const suspendedMs = 1_000;

const [endpoints = '', name = '', ttl = ''] = process.argv.slice(2);
const report = (message: HolderReport) => process.send?.(message);
const client = connect(endpoints);
const lock = await client.lock(name, { ttlSeconds: Number(ttl) });
// The parent may suspend this process as soon as it has the report.
let lastMs = performance.now();
report({ name: 'locked', token: lock.token });

const timer = setInterval(async () => {
  const nowMs = performance.now();
  const pauseMs = nowMs - lastMs;
  lastMs = nowMs;
  if (pauseMs < suspendedMs) return;
  // This is the first code that runs after the suspension.
  clearInterval(timer);
  const { isHeld } = lock;
  const write = client.transaction().if(lock.condition);
  const { succeeded } = await write.do({ kind: 'put', key: `${name}-resource`, value: 'late', settings: {} }).commit();
  await new Promise((resolve) => setTimeout(resolve, 1_500));
  report({ name: 'resumed', isHeld, hasWritten: succeeded, isSignalled: lock.signal.aborted });
  await client.close();
  process.disconnect?.();
}, intervalMs);
