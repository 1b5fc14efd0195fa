import { asksForCheck } from './asks-for-check.ts';
import { ownArguments } from './command-line/words.ts';
import { useCompileCache } from './compile-cache.ts';
import { run } from './run.ts';
import { applySignalPolicy } from './signal-policy.ts';

// Signals must work before a command serves. Loading a command takes time, and a member may wait for a quorum.
applySignalPolicy();
const args = ownArguments();
// A check creates no file.
if (!asksForCheck(args)) useCompileCache();
await run(args);
