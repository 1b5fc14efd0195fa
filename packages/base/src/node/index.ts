export * from './is-node.ts';
export * from './node-clock.ts';
export * from './node-random.ts';
export * from './try-write.ts';
