import type { Client, ConnectOptions } from '@quorate/client';

/** A member of the cluster under test. */
export interface ScenarioMember {
  readonly name: string;
  readonly endpoint: string;
  /** Ends the member without notice. */
  kill(): Promise<void>;
  /** Starts the member again with its data. Resolves when it serves clients. */
  start(): Promise<void>;
  /** Separates the member from everyone, without closing connections. */
  cutOff(): void;
  /** Closes the connections of its clients. */
  resetClients(): void;
}

/** Three members of one kind, with clients. */
export interface ScenarioCluster {
  readonly members: readonly ScenarioMember[];
  leader(): Promise<ScenarioMember>;
  /** Ends all separations. */
  reconnect(): void;
  /** Replaces all members by new ones, one after the other. Undefined if the cluster cannot do that. */
  readonly replaceAll?: () => Promise<void>;
  connect(options?: ConnectOptions & { readonly endpoints?: readonly string[] }): Client;
}

/** A situation in which client libraries fail. It throws if the client does. */
export interface Scenario<Cluster = ScenarioCluster> {
  readonly name: string;
  /** Flags of the members, by their names without dashes. */
  readonly flags?: Readonly<Record<string, number>>;
  /** A text as the result becomes a part of the report. */
  readonly run: (cluster: Cluster) => Promise<unknown>;
}
