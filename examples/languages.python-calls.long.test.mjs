// The connections, locks, rate limits and settings of python/kvorum.py, with a real node behind two proxies.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { startRig, until } from '../test/lib/python-rig.mjs';
import { pythonProblem } from '../test/lib/python.mjs';

const OPTIONS = { skip: pythonProblem, concurrency: 2 };

describe('the connections of the Python module', OPTIONS, () => {
  test('calls share a connection, and replace one that the node has closed', async (t) => {
    const { node, python, first, second } = await startRig(t);
    const program = python('for _ in range(2):\n    print(len({kv.add("q", n) for n in range(20)}))\n    input()');
    assert.equal(await program.line(), '20');
    first.set('down');
    first.set('open');
    program.enter('\n');
    assert.deepEqual(await program.rest(), ['20']);
    assert.deepEqual([first.connections, second.connections, (await node.queue('q').counts()).waiting], [2, 0, 40]);
  });

  test('threads and forked processes get their own answers, and their settings stay live', async (t) => {
    const { node, python } = await startRig(t);
    const program = python(`
from concurrent.futures import ThreadPoolExecutor
settings = kv.config("s/", {"go": False})
def add(n):
    id = f"{os.getpid()}-{n}"
    return kv.add("q", n, id=id) == id
with ThreadPoolExecutor(8) as pool: list(pool.map(add, range(-8, 0)))
child = os.fork()
with ThreadPoolExecutor(8) as pool: os.write(1, b"%d\\n" % sum(pool.map(add, range(200))))
while not settings["go"]: time.sleep(0.01)
sys.exit(child and os.waitpid(child, 0)[1])`);
    assert.deepEqual([await program.line(), await program.line()], ['200', '200']);
    await node.set('s/go', 'true');
    await program.rest();
    assert.equal((await node.queue('q').counts()).waiting, 408);
  });

  test('a write passes a dead node, a silent one and a failing balancer; without a node, it has not happened', async (t) => {
    const { node, python, first, second } = await startRig(t);
    first.set('down');
    second.set('silent');
    const balancer = createServer((_, response) => response.writeHead(502).end('<h1>Bad Gateway</h1>'));
    t.after(() => balancer.close());
    await once(balancer.listen(0, '127.0.0.1'), 'listening');
    const program = python(`
kvorum.Client("${first.address}, http://${second.address},${balancer.address().port},${node.clientAddress}").add("q", 1)
print(attempt(lambda: kvorum.Client(timeout=0.5).add("q", 2)))`);
    assert.deepEqual(await program.rest(), ['UNAVAILABLE False']);
    assert.equal((await node.queue('q').counts()).waiting, 1);
  });

  test('a token file can be rotated or rewritten, and the variable with a token comes first', async (t) => {
    const { python } = await startRig(t);
    const echo = createServer((request, response) => response.end(request.headers.authorization));
    t.after(() => echo.close());
    await once(echo.listen(0, '127.0.0.1'), 'listening');
    const program = python(`
import pathlib, tempfile
kv = kvorum.Client("${echo.address().port}", timeout=1)
with tempfile.TemporaryDirectory() as folder:
    os.environ["KVORUM_AUTH_TOKEN_FILE"] = path = folder + "/token"
    for text in "old\\n", "", "new", "two\\nlines":
        pathlib.Path(path).write_text(text)
        print(kv.call("GET", "/kv/a").decode())
    os.environ["KVORUM_AUTH_TOKEN"] = "variable"
    print(kv.call("GET", "/kv/a").decode())`);
    const headers = ['old', 'old', 'new', 'twolines', 'variable'].map((token) => `Bearer ${token}`);
    assert.deepEqual(await program.rest(), headers);
  });

  for (const [call, printed] of [
    ['kv.add("q", 1)', 'UNAVAILABLE True'],
    ['kv.add("q", 1, id="a")', 'a'],
    ['kv.txn({"then": [{"set": "queues/q/x", "value": ""}, {"increment": "n"}]})', 'UNAVAILABLE True'],
  ]) {
    test(`after a lost answer, ${call} has happened once, and gives ${printed}`, async (t) => {
      const { node, python, first } = await startRig(t);
      const caught = first.catchAnswer(/^POST/);
      const program = python(`print(attempt(lambda: ${call}))`);
      (await caught).lose();
      assert.deepEqual(await program.rest(), [printed]);
      assert.equal((await node.get('n'))?.json() ?? (await node.queue('q').counts()).waiting, 1);
    });
  }
});

describe('the locks and limits of the Python module', OPTIONS, () => {
  test('a lock excludes Node.js, has the next token, and is released after an exception', async (t) => {
    const { node, python } = await startRig(t);
    const kv = node.prefix('app/');
    const held = await kv.lock('a/b');
    const program = python(`
kv = kvorum.Client(prefix="app/")
print(attempt(lambda: kv.lock("a/b", wait=0).__enter__()))
try:
    with kv.lock("a/b", ttl=3) as lock:
        print(lock.token)
        input()
        print(lock.lost.is_set(), kv.txn({"if": [lock.guard]})["succeeded"])
        raise KeyError
except KeyError:
    print(kv.txn({"if": [lock.guard]})["succeeded"])
with kv.lock("two", limit=2), kv.lock("two", limit=2):
    print(attempt(lambda: kv.lock("two", limit=2, wait=0.1).__enter__()))`);
    assert.equal(await program.line(), 'CONDITION_FAILED False');
    await held.release();
    assert.ok(Number(await program.line()) > held.token);
    await assert.rejects(kv.lock('a/b', { wait: '4s' }), { code: 'CONDITION_FAILED' });
    program.enter();
    assert.deepEqual(await program.rest(), ['False True', 'False', 'CONDITION_FAILED False']);
    assert.equal(await node.count({ prefix: 'app/locks/' }), 0);
  });

  test('a forked process that exits leaves the lock with its parent', async (t) => {
    const { python } = await startRig(t);
    const program = python(`
with kv.lock("l") as lock:
    os.waitpid(os.fork() or sys.exit(), 0)
    print(kv.txn({"if": [lock.guard]})["succeeded"])`);
    assert.deepEqual(await program.rest(), ['True']);
  });

  test('a lock is kept past a silent node, and reported as lost before Node.js gets it', async (t) => {
    const { node, python, first, second } = await startRig(t);
    const program = python(`
with kv.lock("l", ttl=4) as lock:
    print("held")
    input()
    print(lock.lost.is_set())
    print(lock.lost.wait())`);
    await program.line();
    first.set('silent');
    await until(() => second.requests.filter((line) => line.includes('keep-alive')).length >= 4, 'four renewals');
    program.enter();
    assert.equal(await program.line(), 'False');
    second.set('silent');
    const next = node.lock('l');
    assert.equal(await Promise.race([program.line(), next]), 'True');
    await (await next).release();
    await program.rest();
  });

  test('a waiter leaves a node that falls silent, and a holder notices that its key was deleted', async (t) => {
    const { node, python, first, second } = await startRig(t);
    const held = await node.lock('l');
    const program = python('with kv.lock("l", ttl=3) as lock:\n    print("held")\n    print(lock.lost.wait())');
    await until(async () => (await node.count({ prefix: 'locks/l/' })) === 2, 'the waiter');
    first.set('silent');
    await until(() => second.requests.some((line) => line.includes('/locks/')), 'the next node');
    await held.release();
    assert.equal(await program.line(), 'held');
    for await (const row of node.list({ prefix: 'locks/l/' })) await node.delete(row.key);
    assert.deepEqual(await program.rest(), ['True']);
  });

  test('a rate limit shares its count with Node.js', async (t) => {
    const { node, python } = await startRig(t);
    await node.rateLimit('login/ann', { limit: 4, per: '1h' });
    const program = python(`
for cost in 2, 2, 1:
    call = kv.rate_limit("login/ann", limit=4, per=3600, cost=cost)
    print(bool(call), call.remaining, round(call.retry_after / 3600))`);
    assert.deepEqual(await program.rest(), ['True 1 0', 'False 1 1', 'True 0 0']);
  });
});

describe('the settings of the Python module', OPTIONS, () => {
  const DEFAULTS = {
    text: 'EUR',
    count: 1,
    on: true,
    any: null,
    list: [{ a: 1 }],
    map: { a: 1, b: { a: 'x', b: [] } },
  };
  /** For each line of input, it prints its settings as soon as `mark` has that text. */
  const follower = (python) =>
    python(`
settings = kv.config("shop/", json.loads('${JSON.stringify({ ...DEFAULTS, mark: '' })}'))
for line in sys.stdin:
    while settings["mark"] != line.strip(): time.sleep(0.002)
    print(json.dumps(dict(settings)))`);

  test('they equal those of Node.js after any writes, valid or not', async (t) => {
    const { node, python } = await startRig(t);
    const config = await node.config('shop/', { ...DEFAULTS, mark: '' }, { onInvalid: () => undefined });
    const program = follower(python);
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom(null, true, 2, 0.5, 'zwölf'),
        fc.array(tie('value'), { maxLength: 2 }),
        fc.record({ a: tie('value'), b: tie('value'), c: tie('value') }, { requiredKeys: [], noNullPrototype: true }),
      ),
    }));
    const ways = {
      set: (name, json) => config.set(name, json).catch((error) => assert.equal(error.code, 'INVALID_ARGUMENT')),
      json: (name, json) => node.set(`shop/${name}`, JSON.stringify(json)),
      text: (name, json) => node.set(`shop/${name}`, typeof json === 'object' ? 'NaN' : String(json)),
      delete: (name) => node.delete(`shop/${name}`),
    };
    const names = fc.constantFrom(...Object.keys(DEFAULTS), 'map', 'map', 'list');
    let marks = 0;
    const step = async (way, name, json) => {
      await ways[way](name, json);
      await config.set('mark', String(++marks));
      program.enter(marks);
      assert.deepEqual(JSON.parse(await program.line()), structuredClone(config.values));
    };
    await step('set', 'map', { b: { a: 'y' } });
    await fc.assert(fc.asyncProperty(fc.constantFrom(...Object.keys(ways)), names, value, step), {
      numRuns: 400,
      endOnFailure: true,
    });
    config.close();
  });

  test('an invalid value stops the start', async (t) => {
    const { node, python } = await startRig(t);
    await node.set('shop/count', '"ten"');
    const program = follower(python);
    assert.deepEqual(await program.closed, [1, null]);
    assert.match(program.log, /ValueError: shop\/count: "ten" does not have the types of the default\. Store a valid/);
  });

  for (const fault of ['down', 'silent']) {
    test(`they follow at another node if theirs is ${fault}`, async (t) => {
      const { node, python, first } = await startRig(t);
      const program = follower(python);
      await until(() => first.requests.filter((line) => line.includes('/kv/')).length === 3, 'the watch');
      first.set(fault);
      await node.set('shop/mark', 'later');
      program.enter('later');
      assert.deepEqual(JSON.parse(await program.line()), { ...DEFAULTS, mark: 'later' });
    });
  }
});
