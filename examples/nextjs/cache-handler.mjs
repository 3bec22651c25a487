// A cache handler for Next.js: all servers share their pages and fetched data, and see each other's revalidations.
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { createClient } from 'kvorum/client';
import builtIn from 'next/dist/server/lib/incremental-cache/file-system-cache.js';

const { KVORUM_ENDPOINTS, NEXT_PHASE, NODE_ENV } = process.env;
// The braces keep all keys in one shard, so that their revisions can be compared.
const kv = createClient(KVORUM_ENDPOINTS, { timeoutMs: '2s' }).prefix('{next}/');
const tagKey = (tag) => `tags/${hash('sha256', tag)}`;
let build;

class KvorumCache {
  // An entry is as old as the read before its rendering, so a revalidation during the rendering counts.
  #readAt = new Map();
  constructor({ serverDistDir }) {
    if (!serverDistDir) return; // The instance for proxy.js gets no folder, and stores no pages.
    build ??= `${readFileSync(`${serverDistDir}/../BUILD_ID`, 'utf8')}/${process.env.NEXT_DEPLOYMENT_ID ?? ''}`;
  }
  get(name, context) {
    return this.#read(name, context).catch((error) => (console.error(error), null));
  }
  async #read(name, { tags = [], softTags = [] }) {
    const rows = kv.list({ prefix: `entries/${build}/${hash('sha256', name)}` });
    const [row] = await rows.toArray();
    this.#readAt.set(name, await rows.revision());
    if (!row) return null;
    const entry = deserialize(zstdDecompressSync(row.value));
    const pageTags = entry.value?.headers?.['x-next-cache-tags']?.split(',') ?? [];
    const revalidations = await kv.getMany([...tags, ...softTags, ...pageTags].map(tagKey));
    return revalidations.some((tag) => tag?.modRevision > entry.revision) ? null : entry;
  }
  async set(name, value, { cacheControl }) {
    const key = `entries/${build}/${hash('sha256', name)}`;
    const revision = this.#readAt.get(name) ?? (await kv.list({ prefix: key }).revision());
    const bytes = zstdCompressSync(serialize({ value, cacheControl, revision, lastModified: Date.now() }));
    // If the entry is too large, the older one must not stay in its place.
    await kv.set(key, bytes, { ttl: '7d' }).catch((error) => kv.delete(key).then(() => Promise.reject(error)));
  }
  // A revalidation outlives the entries before it, and waits longer for a node than a page does.
  async revalidateTag(tags) {
    await Promise.all([tags].flat().map((tag) => kv.set(tagKey(tag), '', { ttl: '8d', timeoutMs: '1m' })));
  }
  resetRequestCache() {}
}

// `next dev` and `next build` keep the built-in cache, and need no node.
export default NODE_ENV === 'production' && NEXT_PHASE !== 'phase-production-build' ? KvorumCache : builtIn.default;
