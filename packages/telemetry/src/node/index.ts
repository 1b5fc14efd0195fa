export { createLogger, type LoggerOptions, type ProgramLogger } from './json-logger.ts';
export type { LogRotation } from './log-output.ts';
export { withSourcePositions } from './source-positions.ts';
