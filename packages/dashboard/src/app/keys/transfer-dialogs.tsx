import type { ExportFormat, FileKind } from '@quorate/transfer';
import { useState } from 'preact/hooks';
import { type ByteString, fromText } from '../../gateway/bytes.ts';
import { explain, isAbort, isOutcomeUnknown } from '../../gateway/errors.ts';
import { ActionDialog, stayOpen, useCloseSignal } from '../shell/action-dialog.tsx';
import { useDashboard } from '../shell/context.ts';
import { SelectField, TextField } from '../shell/fields.tsx';
import { formatCount, formatNumber } from '../shell/format.ts';
import { ErrorMessage, useLoad } from '../shell/load.tsx';
import { saveFile } from '../shell/save-file.ts';
import { KeyName, Line } from '../shell/text.tsx';
import { useOverride } from '../write/override.tsx';
import { noSubject, type Question } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import type { ImportSource, Preview } from './transfer.ts';

const formats = { json: 'JSON Lines', yaml: 'YAML' };
const leaseChoices = { with: 'Include with their TTL', without: 'Leave out, so that the keys never expire' };
const kinds: Readonly<Record<FileKind | '', string>> = {
  '': 'Detect from the content',
  export: 'export: entries with key and value',
  etcdctl: 'etcdctl: output of get -w json',
  consul: 'consul: output of kv export',
  tree: 'tree: nested or flat JSON or YAML',
  env: 'env: lines NAME=VALUE',
};

function WarningList({ warnings }: { readonly warnings: readonly string[] }) {
  return warnings.map((warning) => (
    <p key={warning} class="message warning" role="alert">
      <Line text={`Warning: ${warning}`} />
    </p>
  ));
}

interface ExportDialogProps {
  readonly prefix: ByteString;
  readonly revision: number;
  readonly onClose: () => void;
}

export function ExportDialog({ prefix, revision, onClose }: ExportDialogProps) {
  const { gateway } = useDashboard();
  const [format, setFormat] = useState<ExportFormat>('json');
  const [leases, setLeases] = useState<keyof typeof leaseChoices>('with');
  const [count, setCount] = useState<number>();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const signal = useCloseSignal();
  const isLocal = gateway.service.value === 'local';
  const save = async () => {
    const { exportKeys } = await import('./transfer.ts');
    const options = { revision, format, leases: isLocal ? 'unknown' : leases, signal, onProgress: setCount } as const;
    const result = await exportKeys(gateway, prefix, options);
    if (result.file.size === 0) throw new Error('There are no keys to export.');
    saveFile(format === 'json' ? 'keys.jsonl' : 'keys.yaml', result.file);
    setWarnings(result.warnings);
    return result.warnings.length > 0 ? stayOpen : undefined;
  };
  return (
    <ActionDialog
      title="Export keys"
      action="Export"
      isLocal
      cancelLabel={warnings.length > 0 ? 'Close' : 'Cancel'}
      onClose={onClose}
      onAction={save}
    >
      <p>
        This writes {prefix === '' ? 'all keys' : 'the keys with the prefix '}
        {prefix !== '' && <KeyName value={prefix} />}
        {revision > 0 && ` as of revision ${revision}`} to a file.
      </p>
      <SelectField<ExportFormat> label="Format" value={format} onChange={setFormat} options={formats} />
      {isLocal ? (
        <p class="message warning">Without a quorum, the file has no TTLs and may lack the latest changes.</p>
      ) : (
        <SelectField<typeof leases> label="Leases" value={leases} onChange={setLeases} options={leaseChoices} />
      )}
      {count !== undefined && <p role="status">{formatCount(count, 'key')} read</p>}
      <WarningList warnings={warnings} />
    </ActionDialog>
  );
}

function PreviewLists({ counts, keys, warnings }: Preview) {
  return (
    <>
      <WarningList warnings={warnings} />
      <section class="import-preview" aria-label="Preview">
        {(['created', 'changed', 'unchanged'] as const).map((effect) => (
          <details key={effect} open={effect === 'changed' || (effect === 'created' && counts.created <= 10)}>
            <summary>
              {formatCount(counts[effect], 'key')} will be {effect}
            </summary>
            <ul>
              {keys[effect].map((key, index) => (
                <li key={index}>
                  <KeyName value={key} />
                </li>
              ))}
              {counts[effect] > keys[effect].length && (
                <li class="quiet">and {formatNumber(counts[effect] - keys[effect].length)} more</li>
              )}
            </ul>
          </details>
        ))}
      </section>
    </>
  );
}

/** Has the inputs of the import. `edits` counts their changes, so that a preview belongs to exactly one state. */
interface ImportInputs {
  readonly file: File | undefined;
  readonly kind: FileKind | '';
  readonly prefix: string;
  readonly edits: number;
}

function usePreview({ file, kind, prefix, edits }: ImportInputs) {
  const { gateway } = useDashboard();
  const [checked, setChecked] = useState(0);
  const { state } = useLoad(
    async (signal) => {
      if (file === undefined) return undefined;
      setChecked(0);
      const source: ImportSource = { file, kind: kind || undefined, prefix: fromText(prefix) };
      const { previewImport } = await import('./transfer.ts');
      return { edits, source, preview: await previewImport(gateway, source, { signal, onProgress: setChecked }) };
    },
    [edits],
  );
  return { state, checked, plan: state.status === 'ready' && state.value?.edits === edits ? state.value : undefined };
}

interface ImportDialogProps {
  readonly onClose: () => void;
  readonly onImported: () => void;
}

export function ImportDialog({ onClose, onImported }: ImportDialogProps) {
  const { gateway } = useDashboard();
  const [inputs, setInputs] = useState<ImportInputs>({ file: undefined, kind: '', prefix: '', edits: 0 });
  const edit = (change: Partial<ImportInputs>) => setInputs((last) => ({ ...last, ...change, edits: last.edits + 1 }));
  const { state, checked, plan } = usePreview(inputs);
  const [written, setWritten] = useState<string>();
  const [hasConflict, setConflict] = useState(false);
  const [isUnconditional, override] = useOverride('Import even if keys change again');
  const write = async (signal: AbortSignal) => {
    if (plan === undefined) return undefined;
    const { ImportConflict, previewImport, startImport } = await import('./transfer.ts');
    setWritten(undefined);
    const checkedAgain = await previewImport(gateway, plan.source, { signal, onProgress() {} }).catch(
      (error: unknown) => {
        throw new Error(`Nothing was written. ${isAbort(error) ? 'You have stopped the import.' : explain(error)}`);
      },
    );
    if (!isUnconditional && checkedAgain.checksum !== plan.preview.checksum) {
      setConflict(true);
      edit({});
      throw new Error('Keys have changed since the preview, so nothing was written. Check the new preview.');
    }
    const onProgress = (count: number) => setWritten(`${formatCount(count, 'key')} written`);
    const { importer, done } = startImport(gateway, plan.source, isUnconditional ? undefined : checkedAgain.revision, {
      signal,
      onProgress,
    });
    await done.catch((error: unknown) => {
      const { writtenKeys, unconfirmedKeys } = importer;
      if (error instanceof ImportConflict) setConflict(true);
      const unknown =
        unconfirmedKeys > 0 && isOutcomeUnknown(error) ? `, and possibly ${formatNumber(unconfirmedKeys)} more` : '';
      setWritten(`The import has stopped: ${formatCount(writtenKeys, 'key')} written${unknown}`);
      edit({});
      onImported();
      throw error;
    });
    const news = importer.warnings.messages().filter((warning) => !plan.preview.warnings.includes(warning));
    const summary = `${formatCount(importer.writtenKeys, 'key')} imported, ${formatNumber(importer.counts.unchanged)} unchanged`;
    return [summary, ...news].join('. Warning: ');
  };
  // The preview depends on the inputs, so the dialog reads it as a part of its form.
  const ask = (): Question => ({ action: 'Import', isDisabled: plan === undefined, write, notice: '' });
  return (
    <WriteDialog
      title="Import keys"
      wide
      stopLabel="Stop"
      subject={noSubject}
      ask={ask}
      onClose={onClose}
      onDone={onImported}
    >
      <p>
        Choose an export of Quorate, etcdctl or Consul, JSON, YAML or <code>.env</code>. A preview appears before
        anything is written.
      </p>
      <label class="field">
        <span>File</span>
        <input type="file" onChange={(event) => edit({ file: event.currentTarget.files?.[0] })} />
      </label>
      <TextField
        label="Put before each key"
        code
        placeholder="/config/"
        value={inputs.prefix}
        onInput={(prefix) => edit({ prefix })}
      />
      <SelectField label="Kind" value={inputs.kind} onChange={(kind) => edit({ kind })} options={kinds} />
      {state.status === 'loading' && inputs.file && <p role="status">{formatCount(checked, 'key')} checked</p>}
      {state.status === 'failed' && <ErrorMessage error={state.error} onRetry={() => edit({})} />}
      {plan !== undefined && <PreviewLists {...plan.preview} />}
      {hasConflict && override}
      {written !== undefined && <p role="status">{written}</p>}
    </WriteDialog>
  );
}
