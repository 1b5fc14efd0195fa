export * from './process.ts';
export * from './programs.ts';
export * from './server.ts';
export * from './wait.ts';
