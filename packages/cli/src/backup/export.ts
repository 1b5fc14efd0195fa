import { withKeys, withSettledPlan, writeDatabase } from '@quorate/backup/parts';
import { LeaseTtls } from '@quorate/transfer';
import type { Invocation } from '../command-line/command.ts';
import { exportFormat, writeExport } from '../ctl/transfer/write-export.ts';
import { prefixOf } from './key-text.ts';
import { commandWithoutMoment, withChoices } from './print-choices.ts';
import { momentOf, planText, withSource, withTemporaryFile } from './source.ts';

/** Writes the keys that had a prefix at a moment. The origin of their leases lets an import undo a delete. */
export function exportKeys(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const format = exportFormat(flags);
  return withSource(invocation, (source) =>
    withTemporaryFile(flags, async (path) => {
      const moment = momentOf(flags, source);
      const origin = await withChoices({ command: commandWithoutMoment(invocation) }, moment, () =>
        withSettledPlan(source, moment, async (plan) => {
          await writeDatabase(source, plan, path);
          source.note(`Exporting ${planText(plan, moment)}.`);
          return { clusterId: BigInt(`0x${plan.period.timeline.clusterId}`), revision: plan.revision };
        }),
      );
      await withKeys(source, path, (keys) => {
        const ttls = new LeaseTtls(async (id) => keys.grantedSeconds(id));
        return writeExport(invocation, format, keys.pages(prefixOf(args[0])), ttls, origin);
      });
    }),
  );
}
