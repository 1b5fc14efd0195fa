/** Names what a starting member does. The log shows these words. */
export type StartStep =
  | 'opening the database'
  | 'reading the write-ahead log'
  | 'healing damaged files'
  | 'defragmenting the database'
  | 'reading the keys'
  | 'sorting the keys'
  | 'comparing the data with other members'
  | 'waiting for the cluster';

/** Receives the current step of a start. If the step can tell, `share` is the part of it that is done, from 0 to 1. */
export type StartStepObserver = (step: StartStep, share?: number) => void;
