import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Address } from './address.ts';
import type { Player } from './player.ts';

export const AddressContext = createContext<Address | undefined>(undefined);

export const useAddress = (): Address => useContext(AddressContext) as Address;
export const usePlayer = (): Player => useAddress().player;
