export { double, type PartOf } from './double.ts';
export { ManualClock } from './manual-clock.ts';
