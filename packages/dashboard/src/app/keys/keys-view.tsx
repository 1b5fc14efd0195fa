import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type ByteString, fromEditedName, toEditedName } from '../../gateway/bytes.ts';
import { OwnRanges } from '../access/own-ranges.tsx';
import { folderRange } from '../session/rights.ts';
import { formatRoute } from '../session/router.ts';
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

/** A dialog keeps the keys that it was opened for. */
interface OpenDialog {
  readonly kind: 'create' | 'delete' | 'export' | 'import';
  readonly prefix: ByteString;
  readonly revision: number;
}

const separators = ['/', ':', '.', ''] as const;

/** The fields "Prefix" and "At revision", which the tree shows only after "Go". */
function useTypedFilters(tree: KeyTree) {
  const { router } = useDashboard();
  const { prefix, revision } = tree.options;
  const [prefixText, setPrefixText] = useState(toEditedName(prefix));
  const [revisionText, setRevisionText] = useState(revision === 0 ? '' : String(revision));
  useEffect(() => setPrefixText(toEditedName(prefix)), [prefix]);
  useEffect(() => setRevisionText(revision === 0 ? '' : String(revision)), [revision]);
  const typedPrefix = fromEditedName(prefixText, prefix);
  return {
    prefixText,
    revisionText,
    prefix: typedPrefix,
    revision: Number(revisionText) || 0,
    setRevisionText,
    setPrefixText(text: string): void {
      setPrefixText(text);
      // The later choice counts, so typing deselects the folder.
      tree.choose();
    },
    apply: () => router.change({ prefix: typedPrefix, at: revisionText }),
  };
}

interface FiltersProps {
  readonly typed: ReturnType<typeof useTypedFilters>;
  readonly separator: ByteString;
  /** The text to search for. */
  readonly text: string;
  readonly onText: (text: string) => void;
  readonly onRefresh: () => void;
}

/** Chooses the keys of the tree. The address holds all but the text, so that a link shows the same keys. */
function Filters({ typed, separator, text, onText, onRefresh }: FiltersProps) {
  const { router } = useDashboard();
  return (
    <form
      class="filters"
      onSubmit={(event) => {
        event.preventDefault();
        typed.apply();
      }}
    >
      <TextField
        label="Prefix"
        class="grow"
        code
        type="search"
        value={typed.prefixText}
        placeholder="all keys"
        onInput={typed.setPrefixText}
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
        value={typed.revisionText}
        placeholder="now"
        onInput={typed.setRevisionText}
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

/** Returns the innermost folder of a prefix that also contains a key. */
function commonFolder(prefix: ByteString, key: ByteString, separator: ByteString): ByteString {
  let folder = prefix;
  while (folder !== '' && !(key.startsWith(folder) && folder.endsWith(separator))) folder = folder.slice(0, -1);
  return folder;
}

/** Opens the tree up to the selected key. A new key outside the prefix shortens the prefix. */
function useRevealedKey(tree: KeyTree, selected: ByteString | undefined): void {
  const { router } = useDashboard();
  const last = useRef<{ readonly tree: KeyTree; readonly selected: ByteString | undefined }>(undefined);
  useEffect(() => {
    const { prefix, separator } = tree.options;
    const before = last.current;
    last.current = { tree, selected };
    if (selected === undefined) {
      if (before?.tree !== tree) tree.open(prefix);
      return;
    }
    const isSamePrefix = before?.tree.options.prefix === prefix;
    const isNewKey = before?.selected !== selected;
    if (isSamePrefix && isNewKey && !selected.startsWith(prefix)) {
      const { parameters } = router.route.peek();
      location.replace(formatRoute('keys', { ...parameters, prefix: commonFolder(prefix, selected, separator) }));
      return;
    }
    tree.reveal(selected);
    // After the user has entered a prefix, the actions must not fall back to the folder of an earlier key.
    if (isNewKey || (isSamePrefix && before.tree.chosenFolder.peek() !== prefix)) tree.chooseFolderOf(selected);
  }, [tree, selected]);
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
  useRevealedKey(tree, selected);
  const typed = useTypedFilters(tree);
  const folder = tree.chosenFolder.value;
  const target = folder === prefix ? typed.prefix : folder;
  const open = (kind: OpenDialog['kind']) => {
    // The tree behind the dialog shows the keys that the dialog acts on.
    if (folder === prefix) typed.apply();
    setDialog({ kind, prefix: target, revision: typed.revision });
  };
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
        <Filters typed={typed} separator={separator} text={text} onText={setText} onRefresh={refresh} />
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
          <EmptyTree prefix={prefix} onCreate={() => open('create')} />
        )}
        {follower !== undefined && <FollowingNote follower={follower} />}
        {text === '' && <SizeSummary tree={tree} measuring={measuring} />}
        {text === '' && <ChosenFolder tree={tree} />}
        <div class="toolbar bottom">
          <ActionButton needs="anyWrite" class="primary" onClick={() => open('create')}>
            Create…
          </ActionButton>
          <ActionButton needs="anyWrite" onClick={() => open('import')}>
            Import…
          </ActionButton>
          {/* These act on a whole prefix, and not on the results of a search. */}
          <ActionButton
            needs={{ read: folderRange(target) }}
            isLocal
            disabled={text !== ''}
            onClick={() => open('export')}
          >
            Export…
          </ActionButton>
          <ActionButton
            needs={{ write: folderRange(target) }}
            disabled={text !== '' || revision > 0 || typed.revision > 0}
            onClick={() => open('delete')}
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
      {dialog?.kind === 'create' && (
        <CreateDialog
          prefix={dialog.prefix}
          onClose={close}
          onCreated={(key) => {
            refresh();
            router.change({ key, at: undefined });
          }}
        />
      )}
      {dialog?.kind === 'delete' && <DeleteFolderDialog prefix={dialog.prefix} onClose={close} onDone={refresh} />}
      {dialog?.kind === 'export' && <ExportDialog prefix={dialog.prefix} revision={dialog.revision} onClose={close} />}
      {dialog?.kind === 'import' && <ImportDialog onClose={close} onImported={refresh} />}
    </div>
  );
}
