import type { Permissions, RepairConfig } from '@quorate/recovery';
import type { MemberConfig } from '../config/config.ts';
import { otherPeerUrls } from '../membership/bootstrap/join-cluster.ts';
import { openDatabase, protectDatabase } from '../membership/bootstrap/open-database.ts';
import { openAuth, openLessor } from '../membership/bootstrap/open-stores.ts';

/** Returns what a repair needs to know about this member. */
export const repairConfigOf = (config: MemberConfig): RepairConfig => ({
  learnersMax: config.learnersMax,
  openDatabase: (deps, path, file) => openDatabase(deps, config, path, file),
  protectDatabase: (backend) => protectDatabase(config, backend),
  openLessor: (deps, cluster, backend) => openLessor(deps, config, cluster, backend),
  openAuth,
});

/** Returns the repairs that a member with these settings may make without an operator. */
export const permissionsOf = ({ autopilot, continuesAfterDamage }: MemberConfig): Permissions => ({
  replaces: autopilot !== undefined,
  losses: continuesAfterDamage === true ? 'named' : 'none',
});

export const namesOtherMembers = (config: MemberConfig): boolean =>
  otherPeerUrls(config).length > 0 || (config.autopilot?.joinUrls.length ?? 0) > 0;
