import type { MemberConfig } from '../config/config.ts';
import type { MemberStorage } from '../membership/bootstrap/member-storage.ts';
import type { ClusterInstance } from '../membership/instance/cluster-instance.ts';
import type { PartDeps } from './member-deps.ts';
import type { Notify } from './member-part.ts';
import type { MemberState } from './member-state.ts';
import type { ServingState } from './serving-state.ts';

/** All parts of a member are created from these. */
export interface PartContext {
  readonly deps: PartDeps;
  readonly config: MemberConfig;
  readonly storage: MemberStorage;
  readonly state: MemberState;
  readonly instance: ClusterInstance;
  readonly requestTimeoutMs: number;
  readonly serving: ServingState;
  readonly notify: Notify;
  /** Sends `entriesApplied`. This event is so frequent that it visits only the parts that handle it. */
  readonly notifyApplied: () => void;
  /** Writes the buffered responses to the sockets. */
  readonly flushResponses: () => void;
  /** The caller will call {@link flushResponses} before it returns. */
  readonly announceFlush: () => void;
}
