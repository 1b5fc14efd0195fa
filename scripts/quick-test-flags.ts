// The quick tests run much code for a short time, and keep all processors busy. So V8's background work costs more than
// it saves. The long tests and the suites run without these flags.
import { flushCompileCache } from 'node:module';
import { setFlagsFromString } from 'node:v8';

setFlagsFromString('--no-turbo-inlining');
setFlagsFromString('--no-parallel-scavenge');
// Other processes need the loaded modules before this process ends.
flushCompileCache();
