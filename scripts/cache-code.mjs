// Each of the long test files loads a whole member in a process of its own. Node.js 20 has no such cache.
import module from 'node:module';
import { join } from 'node:path';

/** @type {{ enableCompileCache?(folder: string): unknown }} */ (module).enableCompileCache?.(
  join(import.meta.dirname, '../.build/compile-cache'),
);
