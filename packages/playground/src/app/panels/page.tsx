import { saveFile, type ThemeChoice, ThemeSelect } from '@quorate/dashboard/parts';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { traceOf } from '../../cluster/run.ts';
import { type Panel, panelsOf } from '../../lessons/caption.ts';
import { lessonLink } from '../state/address.ts';
import { useAddress, usePlayer } from '../state/context.ts';
import { Diagram } from './diagram.tsx';
import { Guide } from './guide.tsx';
import { Logs } from './logs.tsx';
import { Members } from './members.tsx';
import { MessageDetails } from './message-details.tsx';
import { NodeDetails, Progress } from './node-details.tsx';
import { ReadyDetails } from './ready-details.tsx';
import { Clients, History, Transport } from './steps.tsx';
import { Stores } from './stores.tsx';
import { Voters } from './voters.tsx';

function Header({ theme }: { readonly theme: ThemeChoice }) {
  const address = useAddress();
  const { player } = address;
  const [link, setLink] = useState<string>();
  const isLesson = player.performance.value !== undefined;
  const copyLink = async () => {
    await player.pause();
    const text = address.update();
    try {
      await navigator.clipboard.writeText(text);
      player.notice.value = 'The link is copied. It replays this run, and stops at this step.';
    } catch {
      // A page that is not served securely has no clipboard.
      setLink(text);
    }
  };
  const saveTrace = () => saveFile('trace.txt', new Blob([traceOf(player.run.value.frames)], { type: 'text/plain' }));
  return (
    <header class="top">
      <h1 class="brand">
        <img src="icon.svg" alt="" width="22" height="22" />
        Quorate playground
      </h1>
      <nav aria-label="Modes">
        <a href={lessonLink(address.lesson.value)} aria-current={isLesson ? 'page' : undefined}>
          Lessons
        </a>
        <a href="#free" aria-current={isLesson ? undefined : 'page'}>
          Free play
        </a>
      </nav>
      <div class={player.showsInspector.value ? 'session' : 'session spare'}>
        {link !== undefined && (
          <input
            aria-label="Link"
            readOnly
            value={link}
            ref={(input) => input?.select()}
            onBlur={() => setLink(undefined)}
          />
        )}
        <button type="button" onClick={copyLink}>
          Copy link
        </button>
        {player.showsInspector.value && (
          <button type="button" onClick={saveTrace}>
            Save trace
          </button>
        )}
        <ThemeSelect choice={theme} />
      </div>
    </header>
  );
}

function Problem() {
  const { problem } = useAddress();
  if (problem.value === '') return null;
  const dismiss = () => {
    problem.value = '';
    document.querySelector<HTMLElement>('.guide')?.focus();
  };
  return (
    <div class="message error link-problem" role="alert">
      <p>{problem.value}</p>
      <button type="button" onClick={dismiss}>
        Close
      </button>
    </div>
  );
}

function Status() {
  const notice = usePlayer().notice.value;
  return (
    <div role="status" class="status">
      {notice !== '' && <p class="message warning">{notice}</p>}
      <p class="message warning replaying">Replaying the run…</p>
    </div>
  );
}

/** A lesson shows only the panels that it speaks of, until the user opens the inspector. */
function Content() {
  const { isBusy, performance, showsInspector, narration, captionParts } = usePlayer();
  const lesson = performance.value?.lesson;
  const showsAll = showsInspector.value;
  const panels = lesson === undefined ? [] : panelsOf(lesson);
  const shows = (panel: Panel) => showsAll || panels.includes(panel);
  // The last Ready of a node often has nothing to do with the scene.
  const showsReady = showsAll || captionParts.value.includes('ready');
  const main = useRef<HTMLElement>(null);
  // In a narrow window the caption scrolls with the panels, and the reader must see each new caption.
  useLayoutEffect(() => {
    if (!showsAll) main.current?.scrollTo(0, 0);
  }, [narration.value, showsAll]);
  return (
    <main aria-busy={isBusy} ref={main}>
      <Problem />
      <div class="head">
        <Guide />
        {showsAll && <Transport />}
      </div>
      <div class="body">
        <div class="column">
          <Diagram />
          <Clients />
          {showsAll && <MessageDetails />}
        </div>
        <div class="column">
          <Logs showsStores={shows('stores')} />
          {shows('stores') && <Stores />}
          {shows('voters') && <Voters />}
          {showsAll && <History />}
        </div>
        <div class="column">
          {showsAll && <NodeDetails />}
          {shows('progress') && <Progress />}
          {showsReady && <ReadyDetails />}
          {showsAll && <Members />}
        </div>
      </div>
    </main>
  );
}

export function Page({ theme }: { readonly theme: ThemeChoice }) {
  return (
    <>
      <Header theme={theme} />
      <Content />
      <Status />
    </>
  );
}
