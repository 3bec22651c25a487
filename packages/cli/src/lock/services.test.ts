import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nohupCalls } from './services.js';

test('a script starts a service only with nohup in the background', () => {
  for (const [script, calls] of [
    ['nohup node a.js >log 2>&1 &', ['node a.js']],
    ['PORT=1 /usr/bin/nohup  node "a b.js" --port 80 </dev/null >> log & echo $!', ['node a b.js --port 80']],
    ['nohup a \\\n  b &>log &\nnohup c 2>log &', ['a b', 'c']],
    ['cd app && nohup npm start > log 2>&1 &', ['&& npm start']],
    ['cd app &&\n  nohup a >log &', ['&& a']],
    ['cd app && { nohup a >log & }', ['a']],
    ['cd app && nohup a >log && b &', []],
    ['(cd app && nohup a >log; b) &', []],
    ['nohup a | b &', []],
    ['# nohup a >log &\na >log & # nohup a &', []],
    ['nohup a >log-$(date +%F) 2>"my log" &', ['a']],
    ['if true; then nohup env A=1 a >log & fi', ['a']],
    ['echo "use: nohup a >log &"; a >log &', []],
    ['no-nohup a >log &', []],
  ] as const) {
    const found = nohupCalls(['sh', '-c', script]).map(({ words, endsList }) => (endsList ? `&& ${words}` : words));
    assert.deepEqual(found, calls, script);
  }
});
