export { setTimeout as sleep } from 'node:timers/promises';
export { PeerNetwork, waitUntil } from '@quorate/testing/network';
export { cleanUp, removeScratchDir, scratchDir } from './clean-up.ts';
export * from './faults.ts';
export * from './launch.ts';
export * from './missing.ts';
export * from './process.ts';
export * from './programs.ts';
export * from './server.ts';
