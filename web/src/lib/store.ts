// State that outlives a component, and that several components show.
import { useLayoutEffect, useReducer } from 'preact/hooks';

export class Store<T> {
  private readonly listeners = new Set<() => void>();

  constructor(private current: T) {}

  get value(): T {
    return this.current;
  }

  set(value: T): void {
    this.current = value;
    for (const listener of [...this.listeners]) listener();
  }

  /** Returns the function that ends the subscription. */
  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }
}

export function useStore<T>(store: Store<T>): T {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  useLayoutEffect(() => store.subscribe(() => redraw(undefined)), [store]);
  return store.value;
}

export type Area = 'localStorage' | 'sessionStorage';

/** A browser may forbid storage, or have none left. The console then forgets when the page closes. */
export function load<T>(area: Area, key: string, fallback: T): T {
  try {
    return (JSON.parse(window[area].getItem(`rustdb.${key}`) ?? 'null') as T | null) ?? fallback;
  } catch {
    return fallback;
  }
}

/** Returns whether the browser has taken it. */
export function save(area: Area, key: string, value: unknown): boolean {
  try {
    window[area].setItem(`rustdb.${key}`, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}

export function persistent<T>(area: Area, key: string, fallback: T): Store<T> {
  const store = new Store(load(area, key, fallback));
  store.subscribe(() => save(area, key, store.value));
  return store;
}
