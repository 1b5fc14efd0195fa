export { freePort, freePorts } from './free-ports.ts';
export { ManualClock } from './manual-clock.ts';
