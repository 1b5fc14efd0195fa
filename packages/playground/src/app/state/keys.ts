import type { Player } from './player.ts';

/** Lets the keyboard control the player, except where a control uses the key itself. */
export function handleKey(player: Player, event: KeyboardEvent): void {
  const { target, key, altKey, ctrlKey, metaKey, shiftKey } = event;
  const isIn = (selector: string) => target instanceof Element && target.closest(selector) !== null;
  if (altKey || ctrlKey || metaKey || isIn('input:not([type=checkbox]), select, .scrolls')) return;
  const hasSteps = player.showsInspector.value;
  const hasScenes = !hasSteps || (shiftKey && player.performance.value !== undefined);
  if (key === 'ArrowRight') void (hasScenes ? player.nextScene() : player.stepForward());
  else if (key === 'ArrowLeft') void (hasScenes ? player.previousScene() : player.stepBack());
  else if (key === ' ' && !isIn('button, input, summary') && (hasSteps || player.comingScene !== undefined))
    void (player.isPlaying.value ? player.pause() : player.play());
  else return;
  event.preventDefault();
}
