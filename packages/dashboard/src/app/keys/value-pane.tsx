import { useEffect, useRef, useState } from 'preact/hooks';
import type { ByteString } from '../../gateway/bytes.ts';
import type { KeyValue } from '../../gateway/keys.ts';
import { HistoryView } from '../history/history-view.tsx';
import { keyRange } from '../session/rights.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { Facts } from '../shell/facts.tsx';
import { formatNumber } from '../shell/format.ts';
import { Loaded } from '../shell/load.tsx';
import { KeyName } from '../shell/text.tsx';
import { ContentView } from '../value/content-view.tsx';
import { CopyDialog } from '../value/copy-dialog.tsx';
import { DeleteKeyDialog } from '../value/delete-key-dialog.tsx';
import { Editor } from '../value/editor.tsx';
import { useFollowedKey } from '../value/followed-key.ts';
import { LeaseInfo } from '../value/lease-info.tsx';

interface ValuePaneProps {
  readonly selected: ByteString;
  /** The revision to show; 0 for the current state. */
  readonly revision: number;
  /** The key is read again when this number changes. */
  readonly refreshes: number;
  /** The user has saved or deleted the key. */
  readonly onChanged: () => void;
}

const factsOf = ({ modRevision, createRevision, version, lease }: KeyValue) => ({
  'Changed in revision': formatNumber(modRevision),
  'Created in revision': formatNumber(createRevision),
  Version: formatNumber(version),
  Lease: lease !== '0' && <LeaseInfo id={lease} />,
});

const actions = ['Copy', 'Rename', 'Delete'] as const;

function CurrentValue({
  keyValue,
  selected,
  revision,
  onChanged,
}: ValuePaneProps & { readonly keyValue: KeyValue | undefined }) {
  const { drafts } = useDashboard();
  // The editor keeps the version that the user saw, so that it notices the changes of others.
  const [edited, setEdited] = useState(revision === 0 ? drafts.get(selected)?.base : undefined);
  const [dialog, setDialog] = useState<(typeof actions)[number]>();
  const write = { write: keyRange(selected) };
  const close = () => setDialog(undefined);
  return (
    <>
      {keyValue && <Facts facts={factsOf(keyValue)} />}
      {edited !== undefined ? (
        <Editor
          base={edited}
          current={keyValue}
          onDone={(isSaved) => {
            setEdited(undefined);
            if (isSaved) onChanged();
          }}
        />
      ) : keyValue === undefined ? (
        <p class="message quiet">
          {revision === 0 ? 'This key does not exist.' : `This key did not exist in revision ${revision}.`} Its history
          may show more.
        </p>
      ) : (
        <ContentView value={keyValue.value}>
          {revision === 0 && (
            <>
              <ActionButton needs={write} onClick={() => setEdited(keyValue)}>
                Edit
              </ActionButton>
              {actions.map((action) => (
                <ActionButton
                  key={action}
                  needs={action === 'Copy' ? 'anyWrite' : write}
                  onClick={() => setDialog(action)}
                >
                  {action}…
                </ActionButton>
              ))}
            </>
          )}
        </ContentView>
      )}
      {dialog === 'Delete' ? (
        <DeleteKeyDialog selected={selected} onClose={close} onDone={onChanged} />
      ) : (
        dialog && <CopyDialog action={dialog} selected={selected} onClose={close} onDone={onChanged} />
      )}
    </>
  );
}

function FollowedValue(props: ValuePaneProps) {
  const loading = useFollowedKey(props.selected, props.revision);
  const firstRefreshes = useRef(props.refreshes);
  useEffect(() => {
    if (props.refreshes !== firstRefreshes.current) loading.reload();
  }, [props.refreshes]);
  return (
    <>
      {loading.isStale && (
        <p class="message warning" role="status">
          The page receives no changes now, so this value may be out of date.
        </p>
      )}
      <Loaded loading={loading}>{({ keyValue }) => <CurrentValue {...props} keyValue={keyValue} />}</Loaded>
    </>
  );
}

/** Shows one key: its value, which can be edited, and its history. */
export function ValuePane(props: ValuePaneProps) {
  const { selected, revision, onChanged } = props;
  const { router } = useDashboard();
  const isHistory = router.route.value.parameters.show === 'history';
  const tab = (label: string, show: string | undefined, isCurrent: boolean) => (
    <button type="button" aria-pressed={isCurrent} onClick={() => router.change({ show })}>
      {label}
    </button>
  );
  return (
    <section class="value-pane" aria-label="Selected key">
      <button type="button" class="back link" onClick={() => router.change({ key: undefined })}>
        ← All keys
      </button>
      <h2 class="key-title">
        <KeyName value={selected} />
      </h2>
      <fieldset class="segments">
        <legend class="hidden">Show</legend>
        {tab('Value', undefined, !isHistory)}
        {tab('History', 'history', isHistory)}
      </fieldset>
      {isHistory ? (
        <HistoryView selected={selected} onRestored={onChanged} />
      ) : (
        <FollowedValue key={revision} {...props} />
      )}
    </section>
  );
}
