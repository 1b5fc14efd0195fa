import { withKeys, withPlan, writeDatabase } from '@quorate/backup/parts';
import { LeaseTtls } from '@quorate/transfer';
import type { Invocation } from '../command-line/command.ts';
import { exportFormat, writeExport } from '../ctl/transfer/write-export.ts';
import { momentOf, planText, withSource, withTemporaryFile } from './source.ts';

/** Writes the keys that had a prefix at a moment, as `ctl export` did then. */
export function exportKeys(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const format = exportFormat(flags);
  return withSource(invocation, (source) =>
    withTemporaryFile(flags, async (path) => {
      const moment = momentOf(invocation, source);
      await withPlan(source, moment, async (plan) => {
        await writeDatabase(source, plan, path);
        source.note(`Exporting ${planText(plan, moment)}.`);
      });
      await withKeys(source, path, (keys) => {
        const ttls = new LeaseTtls(async (id) => keys.grantedSeconds(id));
        return writeExport(invocation, format, keys.pages(Buffer.from(args[0] ?? '')), ttls);
      });
    }),
  );
}
