// Each of the long test files loads a whole member in a process of its own.
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';

enableCompileCache(join(import.meta.dirname, '../.build/compile-cache'));
