/**
 * Durable appends on a separate thread (log-writer-worker.ts). The request is passed in shared memory, the answer as a
 * message, which wakes this thread's loop. If the worker fails or ends, the running append fails, and every later one
 * is refused.
 */
import * as fs from 'node:fs/promises';
import { Worker } from 'node:worker_threads';
import { setImmediate } from '@kvorum/grpc/internal/node/real-time.js';
import { DiskError, type LogAppend, type LogWriter } from './disk.js';
import { asDiskCall } from './disk-failure.js';
import { CONTROL_BYTES, type MemoryMessage, POSITION_BYTE, WORD, type WorkerMessage } from './log-writer-shared.js';
import { withDescriptors } from './spare-descriptors.js';
import { threadOptions } from './thread-options.js';

/** Starts the thread; resolves when it is ready. */
export async function openRealLogWriter(): Promise<LogWriter> {
  const control = new SharedArrayBuffer(CONTROL_BYTES);
  const worker = new Worker(new URL('./log-writer-worker.js', import.meta.url), {
    ...threadOptions,
    workerData: control,
  });
  await new Promise<void>((resolve, reject) => {
    const refuse = (cause: unknown) => reject(new DiskError('openLogWriter', '', 'EWORKER', cause));
    worker.once('error', refuse);
    worker.once('message', () => {
      worker.off('error', refuse);
      resolve();
    });
  });
  return new RealLogWriter(worker, control);
}

class RealLogWriter implements LogWriter {
  readonly #worker: Worker;
  readonly #words: Int32Array;
  readonly #position: Float64Array;
  readonly #files = new Map<string, fs.FileHandle>();
  readonly #memories = new Map<ArrayBufferLike, number>();
  #spare: Uint8Array | undefined;
  #pending: { readonly path: string; readonly done: (error: DiskError | undefined) => void } | undefined;
  #idle: (() => void) | undefined;
  #failure: DiskError | undefined;
  #closing: Promise<void> | undefined;

  constructor(worker: Worker, control: SharedArrayBuffer) {
    this.#worker = worker;
    this.#words = new Int32Array(control);
    this.#position = new Float64Array(control, POSITION_BYTE, 1);
    worker.on('message', (message: WorkerMessage) => this.#onMessage(message));
    worker.on('error', (cause) => this.#onWorkerGone(cause));
    worker.once('exit', () => this.#onWorkerGone(undefined));
  }

  allocate(byteLength: number): Uint8Array {
    const buffer = new SharedArrayBuffer(byteLength);
    const memory = this.#memories.size + 1;
    this.#memories.set(buffer, memory);
    this.#post({ memory, buffer });
    return new Uint8Array(buffer);
  }

  async openFile(path: string): Promise<void> {
    if (this.#files.has(path)) return;
    const handle = await asDiskCall('open', path, () => withDescriptors(() => fs.open(path, 'r+')));
    this.#files.set(path, handle);
  }

  async closeFile(path: string): Promise<void> {
    const handle = this.#files.get(path);
    this.#files.delete(path);
    if (handle !== undefined) await asDiskCall('close', path, () => handle.close());
  }

  append(request: LogAppend, done: (error: DiskError | undefined) => void): void {
    const handle = this.#files.get(request.path);
    if (this.#pending !== undefined) throw new Error('two appends to the log at once');
    if (handle === undefined) throw new Error(`${request.path} is not open`);
    this.#pending = { path: request.path, done };
    if (this.#failure !== undefined || this.#closing !== undefined) {
      const refusal = this.#failure ?? new DiskError('append', request.path, 'ECLOSED');
      setImmediate(() => this.#finish(refusal));
      return;
    }
    const bytes = this.#memories.has(request.bytes.buffer) ? request.bytes : this.#toShared(request.bytes);
    const words = this.#words;
    words[WORD.fd] = handle.fd;
    words[WORD.memory] = this.#memories.get(bytes.buffer) ?? 0;
    words[WORD.offset] = bytes.byteOffset;
    words[WORD.length] = bytes.length;
    this.#position[0] = request.position;
    this.#raise();
  }

  close(): Promise<void> {
    this.#closing ??= this.#shut();
    return this.#closing;
  }

  async #shut(): Promise<void> {
    if (this.#pending !== undefined) await new Promise<void>((resolve) => (this.#idle = resolve));
    // Terminated instead of asked to end, because a module that NODE_OPTIONS preloads into every thread may keep it
    // alive by a timer or socket.
    await this.#worker.terminate();
    for (const path of [...this.#files.keys()]) await this.closeFile(path);
  }

  /**
   * The copy is valid until the next append. Its memory is reused, because the worker hardly ever collects garbage, and
   * so keeps what it was sent. Sizes at least double, so all earlier ones together are smaller than the last.
   */
  #toShared(bytes: Uint8Array): Uint8Array {
    if (this.#spare === undefined || this.#spare.length < bytes.length) this.#spare = this.allocate(2 * bytes.length);
    this.#spare.set(bytes);
    return this.#spare.subarray(0, bytes.length);
  }

  /** The atomic add publishes the plain writes before it. */
  #raise(): void {
    Atomics.add(this.#words, WORD.request, 1);
    Atomics.notify(this.#words, WORD.request);
  }

  #post(message: MemoryMessage): void {
    this.#worker.postMessage(message);
  }

  #onMessage(message: WorkerMessage): void {
    if (message.kind === 'ready') return;
    if (message.kind === 'done') return this.#finish(undefined);
    const path = this.#pending?.path ?? '';
    this.#failure = new DiskError(message.operation, path, message.code, new Error(message.message));
    this.#finish(this.#failure);
  }

  #onWorkerGone(cause: unknown): void {
    this.#failure ??= new DiskError('append', this.#pending?.path ?? '', 'EWORKER', cause);
    this.#finish(this.#failure);
  }

  #finish(error: DiskError | undefined): void {
    const pending = this.#pending;
    this.#pending = undefined;
    pending?.done(error);
    if (this.#pending === undefined) this.#idle?.();
  }
}
