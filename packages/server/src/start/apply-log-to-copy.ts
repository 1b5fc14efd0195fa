import { type AppliedLog, applyOwnLog, type NewMemberDeps, type OwnLog } from '@quorate/recovery';
import { makeBcryptHashing } from '../auth/node/bcrypt-hashing.ts';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { repairConfigOf } from '../recovery/repair-config.ts';

/** Calls `applyOwnLog` for a tool, which does not know the settings of the member. No setting changes the keys. */
export function applyLogToCopy(deps: NewMemberDeps, log: OwnLog, copyPath: string): Promise<AppliedLog> {
  const config = makeConfig(parseArguments([]));
  const passwords = makeBcryptHashing(config.bcryptCost, deps.logger);
  return applyOwnLog({ ...deps, passwords }, repairConfigOf(config), log, copyPath);
}
