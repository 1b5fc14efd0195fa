import { isFailure } from '@quorate/doctor';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { explain } from '../../gateway/errors.ts';
import { useDashboard } from '../shell/context.ts';
import type { KeyTree } from './key-tree.ts';
import type { Measuring } from './size-summary.tsx';
import { TreeFollower } from './tree-follower.ts';

const clock = { nowMs: () => performance.now() };
const inputEvents = ['pointermove', 'pointerdown', 'keydown', 'wheel', 'visibilitychange'];

/**
 * Lets a tree follow the changes of the cluster. The monitor reads the revision anyway, so an idle cluster gets no
 * further request. A refresh, which also follows each outage, ends a pause or a request that hangs.
 */
export function useFollowedTree(
  tree: KeyTree,
  { measured, isAutomatic }: Measuring,
  refreshes: number,
  isOn: boolean,
): TreeFollower | undefined {
  const { gateway, monitor } = useDashboard();
  const follower = useMemo(
    () => (isOn ? new TreeFollower({ gateway, tree, clock, isHidden: () => document.hidden }) : undefined),
    [tree, isOn, refreshes],
  );
  const sizes = useRef(measured);
  sizes.current = isAutomatic ? measured : undefined;
  useEffect(() => {
    if (follower === undefined) return;
    const known = monitor.examination.peek();
    const unsubscribe = monitor.examination.subscribe((examination) => {
      // The tree may be newer than an examination from the past.
      if (examination === undefined || examination === known) return;
      const { reading } = examination.source;
      if (!isFailure(reading)) follower.catchUp(reading.revision, sizes.current);
    });
    for (const type of inputEvents) document.addEventListener(type, follower.handleInput, { passive: true });
    return () => {
      for (const type of inputEvents) document.removeEventListener(type, follower.handleInput);
      unsubscribe();
      follower.stop();
    };
  }, [follower]);
  return follower;
}

/** Tells why the tree may be out of date. */
export function FollowingNote({ follower }: { readonly follower: TreeFollower }) {
  const state = follower.state.value;
  // The banner explains an outage.
  if (useDashboard().gateway.service.value !== 'full') return null;
  switch (state.kind) {
    case 'following':
      return null;
    case 'throttled':
      return <p class="quiet">The tree updates less often, to limit the load on the cluster. ↻ updates it now.</p>;
    case 'inactive':
      return <p class="quiet">The tree updates again when you use the page.</p>;
    case 'failed':
      return <p class="quiet">The tree may be out of date. {explain(state.error)} ↻ tries again.</p>;
    default:
      return state satisfies never;
  }
}
