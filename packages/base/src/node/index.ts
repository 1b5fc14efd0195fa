export * from './digests.ts';
export * from './loop-turns.ts';
export * from './node-clock.ts';
export * from './node-disk.ts';
export * from './node-random.ts';
export * from './socket-internals.ts';
export * from './try-write.ts';
export * from './uses-v8.ts';
