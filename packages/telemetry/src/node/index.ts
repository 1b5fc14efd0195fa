export { createLogger, type LoggerOptions, type ProgramLogger } from './json-logger.ts';
export type { LineQueue } from './line-queue.ts';
export type { LogRotation } from './log-output.ts';
export { checkOutput, openBackgroundOutput, openStandardError } from './outputs.ts';
export { withSourcePositions } from './source-positions.ts';
