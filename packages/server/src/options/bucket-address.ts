/** Addresses like `s3://bucket/prefix`, and the options that say where that bucket is. */
import type { OptionKind } from './option-kinds.js';

export const REGION_DEFAULT = 'us-east-1';
/** The same as no value. It has a space, because "auto" and "default" are names of regions. */
export const REGION_NOT_SET = 'not set';
export const BUCKET_ADDRESS_ALLOWED =
  's3://BUCKET or s3://BUCKET/PREFIX, where the bucket has 3 to 63 letters, digits, dots, dashes or underscores, and the rest at most 1024 bytes, without empty parts, "." and ".."';

const KEY_BYTES_MAX = 1024;
/** In an endpoint, for storage that wants the bucket in the host name. */
const BUCKET = '{bucket}';

export interface BucketAddress {
  readonly bucket: string;
  /** A file or a folder, without a slash at either end. Empty for the whole bucket. */
  readonly key: string;
}

/** Whether the text is meant as the address of a bucket. It may be an invalid one. */
export function isBucketAddress(text: string): boolean {
  return /^s3:\/\//i.test(text);
}

export function parseBucketAddress(text: string): BucketAddress | undefined {
  const [, bucket, key = ''] = /^s3:\/\/(\w[\w.-]{1,61}\w)(?:\/([^\p{Cc}\p{Cs}]*?)\/?)?$/iu.exec(text) ?? [];
  const hasOddPart = key !== '' && key.split('/').some((part) => /^\.{0,2}$/.test(part));
  return bucket === undefined || hasOddPart || Buffer.byteLength(key) > KEY_BYTES_MAX ? undefined : { bucket, key };
}

/** What the keys of the files in that folder begin with. */
export function prefixOf({ key }: BucketAddress): string {
  return key === '' ? '' : `${key}/`;
}

/** @param endpoint undefined for Amazon, whose certificates don't cover a bucket with dots as a host name */
export function bucketUrl(bucket: string, endpoint: string | undefined, region: string): string {
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  const base = endpoint ?? (/^[a-z\d-]+$/.test(bucket) ? `https://${BUCKET}.${host}` : `https://${host}`);
  return base.includes(BUCKET) ? base.replace(BUCKET, bucket) : `${base}/${bucket}`;
}

/** The address of an S3 API, or "amazon". */
export function endpointKind(): OptionKind<string | undefined> {
  return {
    name: 'text',
    allowed: `https://HOST or http://HOST, with a port if needed, but no path; https://${BUCKET}.HOST puts the bucket into the host name; or "amazon"`,
    placeholder: 'url',
    read(given) {
      if (given === 'amazon') return { value: undefined };
      if (typeof given !== 'string' || !/^https?:\/\/(\{bucket\}\.)?[\w.:[\]-]{1,260}\/?$/.test(given))
        return undefined;
      return URL.canParse(given.replace(BUCKET, 'bucket')) ? { value: given.replace(/\/$/, '') } : undefined;
    },
    refusal: (given) =>
      String(given).includes('@')
        ? 'the address must have no credentials; put them into backupCredentialsFile'
        : undefined,
    show: (value) => value ?? 'amazon',
  };
}

export function regionKind(): OptionKind<string> {
  return {
    name: 'text',
    allowed: 'the name of a region, such as eu-central-1',
    placeholder: 'name',
    read(given) {
      if (given === REGION_NOT_SET) return { value: REGION_DEFAULT };
      return typeof given === 'string' && /^[\w-]{1,63}$/.test(given) ? { value: given } : undefined;
    },
    show: String,
  };
}
