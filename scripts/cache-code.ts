// Each process of the tests loads many sources. The cache keeps them without their types, and with their compiled code.
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';

enableCompileCache(join(import.meta.dirname, '../.build/compile-cache'));
