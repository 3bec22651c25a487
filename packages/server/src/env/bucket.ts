/** A bucket of S3-compatible storage, as the place of backups. `real-bucket.ts` implements it. */

/** How to reach a bucket. */
export interface BucketPlace {
  /** The address of the bucket itself, without a slash at its end. */
  readonly url: string;
  readonly region: string;
  /** Read for each request, so that it can be replaced. Undefined: Amazon's libraries find the credentials. */
  readonly credentialsFile: string | undefined;
  /** Whether they may ask the instance's metadata service. */
  readonly usesInstanceRole?: boolean | undefined;
  /** What they see. Default: the variables of this process. */
  readonly variables?: Readonly<Record<string, string | undefined>>;
  /** Called if they pass over a profile, but not again when the credentials are renewed. */
  readonly warn?: (message: string) => void;
  /** Undefined: the authorities that Node.js trusts. */
  readonly caFile: string | undefined;
}

export interface BucketFile {
  readonly key: string;
  readonly bytes: number;
  /** When it was stored, by the clock of the storage. */
  readonly wallMs: number;
}

export interface Download {
  /** 0 if the storage does not say. */
  readonly bytes: number;
  /** Goes on where a broken connection has ended. Read it to its end, or abort the signal. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface UploadOptions {
  /** About the size of the file, or more. Asked once, after the first chunk. */
  readonly bytesExpected: () => number;
  /** The key has a file already, which a failed upload must leave as it is. */
  readonly replaces?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** Every method repeats a request a few times, has a time limit for each, and rejects with a {@link BucketError}. */
export interface Bucket {
  /** All files that begin with `prefix`, and have no slash after it. Never only some of them. */
  list(prefix: string, signal?: AbortSignal): Promise<readonly BucketFile[]>;
  /** The file appears only when `chunks` has ended without an error. Rejects with that error, too. */
  upload(key: string, chunks: AsyncIterable<Uint8Array>, options: UploadOptions): Promise<void>;
  download(key: string, signal?: AbortSignal): Promise<Download>;
  /** A missing file is no error. */
  remove(key: string, signal?: AbortSignal): Promise<void>;
}

export type BucketErrorCode =
  | 'BUCKET_BAD_FILE'
  | 'BUCKET_NO_CREDENTIALS'
  | 'BUCKET_CREDENTIALS_FAILED'
  | 'BUCKET_WRONG_CREDENTIALS'
  | 'BUCKET_ACCESS_DENIED'
  | 'BUCKET_NOT_FOUND'
  | 'BUCKET_FILE_NOT_FOUND'
  | 'BUCKET_WRONG_REGION'
  | 'BUCKET_WRONG_ENDPOINT'
  | 'BUCKET_WRONG_CLOCK'
  | 'BUCKET_UNTRUSTED'
  | 'BUCKET_UNAVAILABLE'
  | 'BUCKET_REFUSED';

/** The message and the advice have no names, addresses or paths, because the ops port shows them to everybody. */
export class BucketError extends Error {
  override readonly name = 'BucketError';
  readonly code: BucketErrorCode;
  /** What to do. It names the options of a node. */
  readonly advice: string;
  /** The words of the storage or the system, on one line. */
  readonly detail: string | undefined;

  constructor(code: BucketErrorCode, message: string, advice: string, detail?: string) {
    super(message);
    this.code = code;
    this.advice = advice;
    this.detail =
      detail
        ?.replaceAll(/[\p{Cc}\s]+/gu, ' ')
        .trim()
        .slice(0, 600) || undefined;
  }
}
