import { ownArguments } from './command-line/words.ts';
import { useCompileCache } from './compile-cache.ts';
import { endOnSignals } from './end-on-signals.ts';
import { run } from './run.ts';

// Signals must work before a command serves. Loading a command takes time, and a member may wait for a quorum.
endOnSignals();
useCompileCache();
await run(ownArguments());
