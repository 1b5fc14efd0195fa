import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Address } from './address.ts';
import type { Player } from './player.ts';

export const AddressContext = createContext<Address | undefined>(undefined);

export const useAddress = (): Address => useContext(AddressContext) as Address;
export const usePlayer = (): Player => useAddress().player;

/**
 * Returns a function that gives the value of `data-marked` for an element that draws these parts. The value is
 * undefined unless the caption speaks of one of them.
 */
export function useMarked(): (...parts: string[]) => string | undefined {
  const marks = usePlayer().marks.value;
  return (...parts) => parts.filter((part) => marks.includes(part)).join(' ') || undefined;
}
