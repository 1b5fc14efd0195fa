interface CommandOptions {
  readonly isSlow: boolean;
  /** The command connects to `--dest-endpoints` too, which needs its own credentials. */
  readonly hasDestination?: boolean;
}

/** Returns a command line of ctl for some endpoints. The words must be quoted already. */
export type CommandWriter = (endpoints: readonly string[], words: string, options?: CommandOptions) => string;

/** The `--command-timeout` of a slow command. */
export const slowTimeout = '10m';
