import { pageClock } from '../../gateway/page-clock.ts';

/** Offers a file to the user as a download. */
export function saveFile(name: string, contents: Blob): void {
  const url = URL.createObjectURL(contents);
  const link = document.createElement('a');
  link.href = url;
  link.download = name;
  link.click();
  // The browser reads the file after this function has returned.
  pageClock.setTimer(60_000, () => URL.revokeObjectURL(url));
}
