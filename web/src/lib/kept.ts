// State that outlasts the components that show it, such as the order and the scroll position of a tab's result.
import { createContext } from 'preact';
import { useContext, useReducer, useState } from 'preact/hooks';

/** States by their names. It belongs to what the states describe, and ends with that. */
export type Kept = Map<string, unknown>;

/** Gives the components below it the place for their states. */
export const KeptIn = createContext<Kept | undefined>(undefined);

/** As `useState`, but a later component below the same `KeptIn` value goes on with the state of this `name`. */
export function useKept<T>(name: string, initial: () => T): [T, (value: T) => void] {
  const [own] = useState<Kept>(() => new Map());
  const kept = useContext(KeptIn) ?? own;
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  if (!kept.has(name)) kept.set(name, initial());
  const set = (value: T) => {
    kept.set(name, value);
    redraw(undefined);
  };
  return [kept.get(name) as T, set];
}
