import { type ServerKind, serverKinds } from '@quorate/harness';
import type { Scenario } from '../autopilot/scenario.ts';
import type { Options } from '../options.ts';
import type { BackupSite } from './backup-site.ts';

export interface BackupScenario {
  /** States the promise. */
  readonly name: string;
  /** CI runs the scenario with this server. */
  readonly quickWith?: ServerKind;
  /** The scenario is skipped without the option `--previous`. */
  readonly needsPrevious?: boolean;
  readonly run: (site: BackupSite, options: Options) => Promise<void>;
}

/** Returns a scenario for each kind of server. */
export function withEachServer({ name, quickWith, needsPrevious, run }: BackupScenario): Scenario<BackupSite>[] {
  return serverKinds.map((kind) => ({
    name: `${name} (${kind})`,
    isQuick: kind === quickWith,
    needs: needsPrevious === true ? [kind, 'previous'] : [kind],
    run(site, options) {
      site.kind = kind;
      return run(site, options);
    },
  }));
}
