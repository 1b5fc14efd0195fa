export { type HeaderWriter, headerBytesMax, makeHeaderWriter } from './response-header.ts';
export { WatchHub, type WatchHubDeps } from './watch-hub.ts';
export type { WatchHubOptions } from './watch-hub-options.ts';
export type { WatchOutput } from './watch-output.ts';
export { noWatchId, type StreamOptions, type WatchCreate, WatchStream, watchCancelReason } from './watch-stream.ts';
