/** The file and the progress of `kvorum restore`, for a snapshot of etcd. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import type { RestoreOptions } from '@kvorum/server';
import type { Progress } from '../progress.js';
import { unreadable } from './backup-file.js';

export async function restoreEtcdFile(
  { file, skipHashCheck }: { readonly file: string; readonly skipHashCheck: boolean },
  options: RestoreOptions,
  startProgress: (label: string) => Progress,
) {
  const { restoreEtcdSnapshot } = await import('@kvorum/server/internal/recovery/etcd/restore-etcd.js');
  const descriptor = openSync(file, 'r');
  const read = (position: number, into: Uint8Array): number => {
    try {
      return readSync(descriptor, into, 0, into.length, position);
    } catch (error) {
      throw unreadable(file, error);
    }
  };
  let shown: { readonly step: string; readonly progress: Progress } | undefined;
  const onProgress = (step: string, bytes: number): void => {
    if (shown?.step !== step) {
      shown?.progress.finish();
      shown = { step, progress: startProgress(skipHashCheck && step === 'verifying' ? 'reading' : step) };
    }
    shown.progress.update(bytes);
  };
  try {
    const { size } = fstatSync(descriptor);
    const restored = await restoreEtcdSnapshot({ size, read, skipHashCheck, onProgress }, options);
    shown?.progress.finish();
    return restored;
  } finally {
    closeSync(descriptor);
  }
}
