import { useEffect, useMemo, useState } from 'preact/hooks';
import { type ByteString, displayName, fromText } from '../../gateway/bytes.ts';
import { useDashboard } from '../shell/context.ts';
import { SelectField, TextField } from '../shell/fields.tsx';
import { formatNumber } from '../shell/format.ts';
import { ValuePane } from '../value/value-pane.tsx';
import { CreateDialog } from './create-dialog.tsx';
import { DeleteFolderDialog } from './delete-folder-dialog.tsx';
import { KeyTree } from './key-tree.ts';
import { SearchResults } from './search-results.tsx';
import { ExportDialog, ImportDialog } from './transfer-dialogs.tsx';
import { TreeView } from './tree-view.tsx';

type OpenDialog = 'create' | 'delete' | 'export' | 'import';

const separators = ['/', ':', '.', ''] as const;

interface FiltersProps {
  readonly prefix: ByteString;
  readonly separator: ByteString;
  readonly revision: number;
  /** The text to search for. */
  readonly text: string;
  readonly onText: (text: string) => void;
  readonly onRefresh: () => void;
}

/** Chooses the keys of the tree. The address holds all but the text, so that a link shows the same keys. */
function Filters({ prefix, separator, revision, text, onText, onRefresh }: FiltersProps) {
  const { router } = useDashboard();
  const [typedPrefix, setTypedPrefix] = useState(displayName(prefix));
  const [typedRevision, setTypedRevision] = useState(revision === 0 ? '' : String(revision));
  useEffect(() => setTypedPrefix(displayName(prefix)), [prefix]);
  useEffect(() => setTypedRevision(revision === 0 ? '' : String(revision)), [revision]);
  return (
    <form
      class="filters"
      onSubmit={(event) => {
        event.preventDefault();
        // Bytes that are not text are shown as escapes, which stay what they were unless the user changes them.
        const next = typedPrefix === displayName(prefix) ? prefix : fromText(typedPrefix);
        router.change({ prefix: next, at: typedRevision });
      }}
    >
      <TextField
        label="Prefix"
        class="grow"
        code
        type="search"
        value={typedPrefix}
        placeholder="all keys"
        onInput={setTypedPrefix}
      />
      <button type="submit">Go</button>
      <button type="button" aria-label="Refresh" title="Refresh" onClick={onRefresh}>
        ↻
      </button>
      <TextField label="Find text" class="find" type="search" value={text} onInput={onText} />
      <SelectField
        label="Folders by"
        value={separator}
        onChange={(chosen) => router.change({ separator: chosen || 'none' })}
        options={separators.map((one) => [one, one || 'none'])}
      />
      <TextField
        label="At revision"
        class="revision"
        type="number"
        min={1}
        value={typedRevision}
        placeholder="now"
        onInput={setTypedRevision}
      />
    </form>
  );
}

function EmptyTree({ prefix, onCreate }: { readonly prefix: ByteString; readonly onCreate: () => void }) {
  return (
    <div class="message quiet">
      <p>{prefix === '' ? 'The cluster has no keys yet.' : 'No key has this prefix.'}</p>
      <button type="button" onClick={onCreate}>
        Create a key
      </button>
    </div>
  );
}

/** Shows the keys as a tree, and the selected key beside it. */
export function KeysView() {
  const { gateway, router } = useDashboard();
  const { prefix = '', key: selected, at = '', separator: chosen = '/' } = router.route.value.parameters;
  const separator = chosen === 'none' ? '' : chosen;
  const revision = Number(at) || 0;
  const [text, setText] = useState('');
  const [refreshes, setRefreshes] = useState(0);
  const [dialog, setDialog] = useState<OpenDialog>();
  const tree = useMemo(
    () => new KeyTree(gateway, { prefix, separator, revision }),
    [gateway, prefix, separator, revision],
  );
  useEffect(() => {
    // Only a key that comes from the address needs it; the others are selected in the open tree.
    if (selected === undefined) tree.open(prefix);
    else tree.reveal(selected);
  }, [tree]);
  const rows = tree.rows();
  const select = (key: ByteString) => router.change({ key, show: undefined });
  const close = () => setDialog(undefined);
  const refresh = () => {
    setRefreshes((count) => count + 1);
    tree.refresh();
  };
  return (
    <div class={`split ${selected === undefined ? '' : 'has-selection'}`}>
      <section class="tree-pane" aria-labelledby="keys-title">
        <h1 id="keys-title" class="hidden">
          Keys
        </h1>
        <Filters
          prefix={prefix}
          separator={separator}
          revision={revision}
          text={text}
          onText={setText}
          onRefresh={refresh}
        />
        {revision > 0 && (
          <div class="message past">
            <p>These are the keys as of revision {formatNumber(revision)}.</p>
            <button type="button" onClick={() => router.change({ at: undefined })}>
              Back to now
            </button>
          </div>
        )}
        {text !== '' ? (
          <SearchResults tree={tree} text={text} refreshes={refreshes} selected={selected} onSelect={select} />
        ) : rows.length > 0 ? (
          <TreeView tree={tree} rows={rows} selected={selected} onSelect={select} />
        ) : (
          <EmptyTree prefix={prefix} onCreate={() => setDialog('create')} />
        )}
        <div class="toolbar bottom">
          <button type="button" class="primary" onClick={() => setDialog('create')}>
            Create…
          </button>
          <button type="button" onClick={() => setDialog('import')}>
            Import…
          </button>
          {/* These act on the whole prefix, and not on the results of a search. */}
          <button type="button" disabled={text !== ''} onClick={() => setDialog('export')}>
            Export…
          </button>
          <button type="button" disabled={text !== ''} onClick={() => setDialog('delete')}>
            Delete all…
          </button>
        </div>
      </section>
      {selected === undefined ? (
        <p class="value-pane message quiet">Select a key to see its value and its history.</p>
      ) : (
        <ValuePane key={selected} selected={selected} revision={revision} onChanged={refresh} />
      )}
      {dialog === 'create' && (
        <CreateDialog
          prefix={prefix}
          onClose={close}
          onCreated={(key) => {
            refresh();
            router.change({ key, at: undefined });
          }}
        />
      )}
      {dialog === 'delete' && <DeleteFolderDialog prefix={prefix} onClose={close} onDeleted={refresh} />}
      {dialog === 'export' && <ExportDialog prefix={prefix} revision={revision} onClose={close} />}
      {dialog === 'import' && <ImportDialog onClose={close} onImported={refresh} />}
    </div>
  );
}
