import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type ByteString, displayName, fromText } from '../../gateway/bytes.ts';
import { OwnRanges } from '../access/own-ranges.tsx';
import { folderRange } from '../access/rights.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { SelectField, TextField } from '../shell/fields.tsx';
import { formatNumber } from '../shell/format.ts';
import { KeyName } from '../shell/text.tsx';
import { CreateDialog } from './create-dialog.tsx';
import { DeleteFolderDialog } from './delete-folder-dialog.tsx';
import { FollowingNote, useFollowedTree } from './followed-tree.tsx';
import { KeyTree } from './key-tree.ts';
import { SearchResults } from './search-results.tsx';
import { SizeSummary, useTreeSizes } from './size-summary.tsx';
import { ExportDialog, ImportDialog } from './transfer-dialogs.tsx';
import { TreeView } from './tree-view.tsx';
import { ValuePane } from './value-pane.tsx';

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
      <ActionButton needs="anyWrite" onClick={onCreate}>
        Create a key
      </ActionButton>
    </div>
  );
}

function ChosenFolder({ tree }: { readonly tree: KeyTree }) {
  const folder = tree.chosenFolder.value;
  if (folder === tree.options.prefix) return null;
  return (
    <div class="toolbar">
      <p class="grow">
        <span class="quiet">Create, export and delete in</span> <KeyName value={folder} />
      </p>
      <button type="button" class="link" onClick={() => tree.choose()}>
        Whole tree
      </button>
    </div>
  );
}

/** Shows the keys as a tree, and the selected key beside it. */
export function KeysView() {
  const { gateway, monitor, router } = useDashboard();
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
  useEffect(() => {
    if (selected !== undefined) tree.chooseFolderOf(selected);
  }, [tree, selected]);
  const folder = tree.chosenFolder.value;
  const rows = tree.rows();
  const select = (key: ByteString) => router.change({ key, show: undefined });
  const close = () => setDialog(undefined);
  const refresh = () => {
    setRefreshes((count) => count + 1);
    tree.refresh();
  };
  const changes = monitor.changes.value;
  const shownChanges = useRef(changes);
  useEffect(() => {
    if (shownChanges.current !== changes) refresh();
    shownChanges.current = changes;
  }, [changes]);
  const measuring = useTreeSizes(tree, rows, refreshes);
  const follower = useFollowedTree(tree, measuring, refreshes, text === '' && revision === 0);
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
        <OwnRanges view="keys" />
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
          <TreeView
            tree={tree}
            rows={rows}
            sizes={measuring.measured?.sizes.value}
            selected={selected}
            onSelect={select}
          />
        ) : (
          <EmptyTree prefix={prefix} onCreate={() => setDialog('create')} />
        )}
        {follower !== undefined && <FollowingNote follower={follower} />}
        {text === '' && <SizeSummary tree={tree} measuring={measuring} />}
        {text === '' && <ChosenFolder tree={tree} />}
        <div class="toolbar bottom">
          <ActionButton needs="anyWrite" class="primary" onClick={() => setDialog('create')}>
            Create…
          </ActionButton>
          <ActionButton needs="anyWrite" onClick={() => setDialog('import')}>
            Import…
          </ActionButton>
          {/* These act on a whole prefix, and not on the results of a search. */}
          <ActionButton
            needs={{ read: folderRange(folder) }}
            isLocal
            disabled={text !== ''}
            onClick={() => setDialog('export')}
          >
            Export…
          </ActionButton>
          <ActionButton
            needs={{ write: folderRange(folder) }}
            disabled={text !== '' || revision > 0}
            onClick={() => setDialog('delete')}
          >
            Delete all…
          </ActionButton>
        </div>
      </section>
      {selected === undefined ? (
        <p class="value-pane message quiet">Select a key to see its value and its history.</p>
      ) : (
        <ValuePane key={selected} selected={selected} revision={revision} refreshes={refreshes} onChanged={refresh} />
      )}
      {dialog === 'create' && (
        <CreateDialog
          prefix={folder}
          onClose={close}
          onCreated={(key) => {
            refresh();
            router.change({ key, at: undefined });
          }}
        />
      )}
      {dialog === 'delete' && <DeleteFolderDialog prefix={folder} onClose={close} onDone={refresh} />}
      {dialog === 'export' && <ExportDialog prefix={folder} revision={revision} onClose={close} />}
      {dialog === 'import' && <ImportDialog onClose={close} onImported={refresh} />}
    </div>
  );
}
