/** What all dialogs have in common. */
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { pauseClicks } from './action.js';

/**
 * Returns the ref for a `<dialog>`, and shows it as a modal one. It closes when the place changes, because the
 * browser's Back button still works behind it. Its owner must keep the target that it was opened for in its state.
 */
export function useDialog(): RefObject<HTMLDialogElement | null> {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const close = (): void => dialog.current?.close();
    dialog.current?.showModal();
    pauseClicks();
    addEventListener('hashchange', close);
    return () => removeEventListener('hashchange', close);
  }, []);
  return dialog;
}
