export * from './network.ts';
export * from './random-sources.ts';
export * from './scheduler.ts';
export * from './simulated-clock.ts';
export * from './simulated-disk.ts';
export * from './trace.ts';
