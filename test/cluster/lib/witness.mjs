/** A client that holds a lock, and watches all keys of a keyspace from its first write. */
import assert from 'node:assert/strict';

/** `seen` has the version of each key. */
export async function startWitness(lab, name, kv) {
  const watch = kv.watch({ prefix: '' });
  await watch.started();
  const seen = new Map();
  const read = async () => {
    for await (const { events } of watch) {
      for (const event of events) follow(seen, textOf(event.key), event.type === 'put' ? event.kv.version : undefined);
    }
  };
  read().catch((error) => lab.problems.report('watch', `${name}: ${error.code} ${error.message}`));
  let lock;
  return {
    kv,
    seen,
    async lock(ttl) {
      lock = await kv.lock(`{held-by-${name}}`, { ttl });
    },
    async requireLock() {
      lock.signal.throwIfAborted();
      assert.ok((await lock.guard(kv.txn()).set(`{held-by-${name}}/end`, 'x').commit()).succeeded);
    },
    close: () => watch.close(),
  };
}

/** Notes an event, which must follow the last one of its key. A delete has no version. */
export function follow(seen, key, version) {
  if (version === undefined) assert.ok(seen.delete(key), `a second delete of ${key}`);
  else {
    const last = seen.get(key) ?? 0;
    seen.set(key, version);
    assert.equal(version, last + 1, `version ${version} of ${key} follows ${last}`);
  }
}

/** Whether the events have led to exactly the keys that exist. */
export async function hasSeenAll({ kv, seen }) {
  const rows = await kv.list({ keysOnly: true }).toArray();
  return rows.length === seen.size && rows.every(({ key, version }) => seen.get(textOf(key)) === version);
}

export function textOf(key) {
  return Buffer.from(key).toString();
}
