/** `kvorum txn` with the input of `etcdctl txn`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';

test('every comparison, request and option of etcdctl is run', async (t) => {
  const at = ['-e', await startMemoryNode(t)];
  await run(['lease', 'grant', '1h', '--id', '171', ...at]);
  const cases = [
    ['\nput a 1\nput b -- -5\nput -- --c --prefix\nput d --', 'ok, revision 2\n'],
    [
      'm("a") = "2"\nc("a") > "0"\nver(`a`) > "-1"\nval("b") = `-5`\n\nget b\nget -- --c\nget d',
      'b\t-5\n--c\t--prefix\nd\t--\n',
    ],
    ['\nput "\\xff\\101" "\\a\\u00e9\\U0001F600\\\\x41" --lease=ab', 'ok, revision 3\n'],
    ['lease("\\xffA") = "00000000000000ab"\n\nget e --from-key', 'base64:/0E=\t"\\u0007é😀\\\\x41"\n'],
    ['\nget a d --order=DESCEND --keys-only', 'b\na\n'],
    ['\nget "" --prefix --count-only\nget a --prefix=false', '5\na\t1\n'],
    ['\nput a 2 --prev-kv\nput b --ignore-value', 'a\t1\nok, revision 4\n'],
    ['\nget a --rev 2 --consistency=s\nget a z --sort-by=modify --max-mod-rev 2 --limit=1', 'a\t1\nd\t--\n'],
    ['\ndel a c --prev-kv', 'a\t2\nb\t-5\nok, revision 5\n'],
  ];
  for (const [lines, out] of cases) {
    assert.deepEqual(await run(['txn', '-', ...at], { stdin: `${lines}\n\n\n` }), { code: 0, out, err: '' }, lines);
  }
  for (const [args, message] of [
    [['--then', 'del my key'], /del needs one key/],
    [['--then', 'get a --rev 2', '--keyspace', 'other'], /only in the keyspace default/],
    [['--then', 'put a 1 --ttl 1s --prev-kv'], /--ttl cannot be in one transaction/],
    [['--then', 'get a --rev 99'], /future revision/],
    [['--then', 'get a --limit x'], /limit/],
  ] as const) {
    assert.match((await run(['txn', ...args, ...at])).err, message);
  }
});
