import type { Identity } from '../auth/index.ts';

/**
 * Marks the compactions of the autopilot in the header of their entries. No member checks the user of a compaction when
 * it applies the entry, and the requests of a real user have an auth revision above 0.
 */
export const autopilotIdentity: Identity = { username: 'quorate-autopilot', authRevision: 0 };

export const isAutopilot = ({ username, authRevision }: Identity): boolean =>
  username === autopilotIdentity.username && authRevision === autopilotIdentity.authRevision;
