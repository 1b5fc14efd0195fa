export * from './node-disk.ts';
