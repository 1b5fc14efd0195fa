export interface Member {
  readonly name: string;
  /** The address for clients. */
  readonly endpoint: string;
  start(): Promise<void>;
  kill(): Promise<void>;
}

/** A cluster that the dashboard shows. */
export interface Cluster {
  readonly members: readonly Member[];
  readonly endpoints: readonly string[];
  stop(): Promise<void>;
}
