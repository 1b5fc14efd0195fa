import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { displayName, fromText, preview } from '../../gateway/bytes.ts';
import { isOutage } from '../../gateway/errors.ts';
import { OwnRanges } from '../access/own-ranges.tsx';
import {
  type LiveChanges,
  type TimedChange,
  type TypeFilter,
  type WatchState,
  watchesMax,
} from '../session/live-changes.ts';
import { formatRoute } from '../session/router.ts';
import { useDashboard } from '../shell/context.ts';
import { SelectField, TextField } from '../shell/fields.tsx';
import { formatCount } from '../shell/format.ts';
import { ErrorMessage } from '../shell/load.tsx';
import { KeyName, Line } from '../shell/text.tsx';
import { DifferenceView } from '../value/difference-view.tsx';
import { kubernetesTitle } from '../value/kubernetes.ts';

const typeFilters: Readonly<Record<TypeFilter, string>> = { all: 'All', put: 'Written', delete: 'Deleted' };
const previewBytesMax = 200;
const stateTexts: Readonly<Record<WatchState['status'], string>> = {
  connecting: 'Connecting…',
  watching: 'Watching',
  interrupted: 'Connection lost. Trying again from the last change.',
  noLeader:
    'No quorum: the member has no leader, so it applies no changes. The list continues when it reaches a majority again.',
  failed: 'Stopped',
};

function verb({ type, previous }: TimedChange): string {
  if (type === 'delete') return 'Deleted';
  return previous === undefined ? 'Created' : 'Changed';
}

function ChangeRow({ change }: { readonly change: TimedChange }) {
  const [isOpen, setOpen] = useState(false);
  const { current, previous, time, type } = change;
  return (
    <li class={`change ${type}`}>
      <time class="quiet" dateTime={time.toISOString()}>
        {time.toLocaleTimeString('en-GB')}
      </time>
      <span class="verb">{verb(change)}</span>
      <a href={formatRoute('keys', { key: current.key })}>
        <KeyName value={current.key} />
      </a>
      <span class="preview quiet">
        <Line text={kubernetesTitle(current.value) ?? preview(current.value, previewBytesMax)} />
      </span>
      <button
        type="button"
        class="plain"
        aria-expanded={isOpen}
        aria-label={`Difference in revision ${current.modRevision}`}
        onClick={() => setOpen(!isOpen)}
      >
        {current.modRevision}
      </button>
      {isOpen && <DifferenceView before={previous?.value ?? ''} after={current.value} />}
    </li>
  );
}

function PrefixForm() {
  const { router } = useDashboard();
  const { prefix = '' } = router.route.value.parameters;
  const [typed, setTyped] = useState(displayName(prefix));
  return (
    <form
      class="toolbar"
      onSubmit={(event) => {
        event.preventDefault();
        router.change({ prefix: fromText(typed) });
      }}
    >
      <TextField
        label="Prefix"
        class="grow"
        code
        type="search"
        value={typed}
        placeholder="all keys"
        onInput={setTyped}
      />
      <button type="submit">Watch</button>
    </form>
  );
}

/** Tells why changes are missing from the list. */
function Problems({ live }: { readonly live: LiveChanges }) {
  const state = live.state.value;
  return (
    <>
      {state.status === 'failed' && <ErrorMessage error={state.error} />}
      {state.status === 'interrupted' && isOutage(state.error) && <ErrorMessage error={state.error} />}
      {live.rangeCount.value > watchesMax && (
        <p class="message warning">
          The list has only the first {watchesMax} of {live.rangeCount.value} ranges. Choose a prefix for the others.
        </p>
      )}
      {live.gapRevision.value > 0 && (
        <p class="message warning">
          Changes before revision {live.gapRevision.value} may be missing: the cluster compacted them before the page
          received them.
        </p>
      )}
    </>
  );
}

/** Shows changes under a prefix as they happen. */
export function LiveView() {
  const { live: kept, router } = useDashboard();
  const { prefix = '' } = router.route.value.parameters;
  const live = useMemo(() => kept.enter(prefix), [kept, prefix]);
  useLayoutEffect(() => () => kept.leave(), [kept]);
  const [text, type] = [live.text.value, live.type.value];
  const state = live.state.value;
  const isPaused = live.isPaused.value;
  const wanted = text.toLowerCase();
  const shown = live.changes.value.filter(
    (change) =>
      (type === 'all' || change.type === type) && displayName(change.current.key).toLowerCase().includes(wanted),
  );
  return (
    <div class="page">
      <h1>Live changes</h1>
      <div class="live-controls">
        <PrefixForm key={prefix} />
        <TextField label="Key contains" type="search" value={text} onInput={(next) => (live.text.value = next)} />
        <SelectField label="Changes" value={type} onChange={(next) => (live.type.value = next)} options={typeFilters} />
        <div class="toolbar">
          <button type="button" aria-pressed={isPaused} onClick={() => live.setPaused(!isPaused)}>
            {isPaused ? 'Continue' : 'Pause'}
          </button>
          <button type="button" onClick={() => live.clear()}>
            Clear
          </button>
        </div>
      </div>
      <OwnRanges view="live" />
      <p class={state.status === 'noLeader' ? 'message error' : 'quiet'} role="status">
        {stateTexts[state.status]}
        {isPaused && `, paused with ${formatCount(live.waiting.value.length, 'new change')}`}
      </p>
      <Problems live={live} />
      {shown.length === 0 ? (
        <p class="message quiet">
          {live.changes.value.length === 0 ? 'Changes appear here as they happen.' : 'No change fits the filters.'}
        </p>
      ) : (
        <ol class="changes" aria-label="Changes">
          {shown.map((change) => (
            <ChangeRow key={change.id} change={change} />
          ))}
        </ol>
      )}
      {live.isTruncated.value && (
        <p class="quiet">
          {isPaused
            ? 'Older changes were dropped.'
            : `These are the last ${formatCount(live.changes.value.length, 'change')}.`}
        </p>
      )}
    </div>
  );
}
