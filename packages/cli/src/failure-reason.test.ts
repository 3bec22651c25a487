/** The texts are what Python 3.15, Node.js 26, Go 1.27 and a shell have printed, with shorter paths. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failureReason } from './failure-reason.js';

const failures: readonly (readonly [name: string, exitCode: number, reason: string, stderr: string])[] = [
  [
    'Python: a chained exception',
    1,
    'RuntimeError: no address',
    `Traceback (most recent call last):
  File "/app/chain.py", line 2, in <module>
    try: {}["to"]
         ~~^^^^^^
KeyError: 'to'

The above exception was the direct cause of the following exception:

Traceback (most recent call last):
  File "/app/chain.py", line 3, in <module>
    except KeyError as e: raise RuntimeError("no address") from e
                          ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
RuntimeError: no address
`,
  ],
  [
    'Python: an exception in a handler',
    1,
    "ValueError: invalid literal for int() with base 10: 'x'",
    `Traceback (most recent call last):
  File "/app/during.py", line 1, in <module>
    try: {}["to"]
         ~~^^^^^^
KeyError: 'to'

During handling of the above exception, another exception occurred:

Traceback (most recent call last):
  File "/app/during.py", line 2, in <module>
    except KeyError: int("x")
                     ~~~^^^^^
ValueError: invalid literal for int() with base 10: 'x'
`,
  ],
  [
    'Python: a syntax error',
    1,
    'SyntaxError: invalid syntax',
    `  File "/app/syntax.py", line 1
    def f(:
          ^
SyntaxError: invalid syntax
`,
  ],
  [
    'Python: a TaskGroup',
    1,
    'ValueError: page 7 is damaged',
    `INFO the model answered: 200 OK
  + Exception Group Traceback (most recent call last):
  |   File "/app/group.py", line 6, in <module>
  |     asyncio.run(main())
  |     ~~~~~~~~~~~^^^^^^^^
  |   File "/lib/python3.15/asyncio/runners.py", line 205, in run
  |     return runner.run(main)
  |            ~~~~~~~~~~^^^^^^
  |   File "/lib/python3.15/asyncio/runners.py", line 128, in run
  |     return self._loop.run_until_complete(task)
  |            ~~~~~~~~~~~~~~~~~~~~~~~~~~~~~^^^^^^
  |   File "/lib/python3.15/asyncio/base_events.py", line 724, in run_until_complete
  |     return future.result()
  |            ~~~~~~~~~~~~~^^
  |   File "/app/group.py", line 5, in main
  |     async with asyncio.TaskGroup() as tasks: tasks.create_task(read_page())
  |                ~~~~~~~~~~~~~~~~~^^
  |   File "/lib/python3.15/asyncio/taskgroups.py", line 75, in __aexit__
  |     return await self._aexit(et, exc)
  |            ^^^^^^^^^^^^^^^^^^^^^^^^^^
  |   File "/lib/python3.15/asyncio/taskgroups.py", line 195, in _aexit
  |     raise BaseExceptionGroup(
  |     ...<2 lines>...
  |     ) from None
  | ExceptionGroup: unhandled errors in a TaskGroup (1 sub-exception)
  +-+---------------- 1 ----------------
    | Traceback (most recent call last):
    |   File "/app/group.py", line 2, in read_page
    |     async def read_page(): raise ValueError("page 7 is damaged")
    |                            ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    | ValueError: page 7 is damaged
    +------------------------------------
`,
  ],
  [
    'Python: nested groups',
    1,
    "KeyError: 'a'; OSError: disk full; TypeError: b",
    `  + Exception Group Traceback (most recent call last):
  |   File "/app/nested.py", line 4, in <module>
  |     raise ExceptionGroup("outer", [ExceptionGroup("inner", [f("a"), OSError("disk\\nfull")]), TypeError("b")])
  | ExceptionGroup: outer (2 sub-exceptions)
  +-+---------------- 1 ----------------
    | ExceptionGroup: inner (2 sub-exceptions)
    +-+---------------- 1 ----------------
      | Traceback (most recent call last):
      |   File "/app/nested.py", line 2, in f
      |     try: raise KeyError(m)
      |          ^^^^^^^^^^^^^^^^^
      | KeyError: 'a'
      +---------------- 2 ----------------
      | OSError: disk
      | full
      +------------------------------------
    +---------------- 2 ----------------
    | TypeError: b
    +------------------------------------
`,
  ],
  [
    'Python: a message of several lines',
    1,
    'ValueError: 2 validation errors for Order email Field required order 7',
    `Traceback (most recent call last):
  File "/app/multi.py", line 3, in <module>
    raise e
ValueError: 2 validation errors for Order
email
  Field required
order 7
`,
  ],
  [
    'Python: a log line after the traceback',
    1,
    'TimeoutError',
    `Traceback (most recent call last):
  File "/app/after.py", line 3, in <module>
    raise TimeoutError
TimeoutError
WARNING:root:closed the pool
`,
  ],
  [
    'Python: an error of several lines is logged at the exit',
    1,
    'OSError: no route',
    `Traceback (most recent call last):
  File "/app/unclosed.py", line 3, in <module>
    raise OSError("no route")
OSError: no route
ERROR:root:Unclosed client session
client_session: <ClientSession>
`,
  ],
  [
    'Python: a destructor fails at the exit',
    1,
    'ValueError: bad page',
    `Traceback (most recent call last):
  File "/app/ignored.py", line 4, in <module>
    raise ValueError("bad page")
ValueError: bad page
Exception ignored while calling deallocator <function C.__del__ at 0x7fae4795fc10>:
Traceback (most recent call last):
  File "/app/ignored.py", line 2, in __del__
OSError: closed
`,
  ],
  [
    'Python: a forgotten task is reported at the exit',
    1,
    'ValueError: bad page',
    `Traceback (most recent call last):
  File "/app/task.py", line 8, in <module>
    asyncio.run(main())
    ~~~~~~~~~~~^^^^^^^^
  File "/lib/python3.15/asyncio/runners.py", line 205, in run
    return runner.run(main)
           ~~~~~~~~~~^^^^^^
  File "/lib/python3.15/asyncio/runners.py", line 128, in run
    return self._loop.run_until_complete(task)
           ~~~~~~~~~~~~~~~~~~~~~~~~~~~~~^^^^^^
  File "/lib/python3.15/asyncio/base_events.py", line 724, in run_until_complete
    return future.result()
           ~~~~~~~~~~~~~^^
  File "/app/task.py", line 7, in main
    raise ValueError("bad page")
ValueError: bad page
Task exception was never retrieved
future: <Task finished name='Task-2' coro=<side() done, defined at /app/task.py:2> exception=OSError('side')>
Traceback (most recent call last):
  File "/app/task.py", line 2, in side
    async def side(): raise OSError("side")
                      ^^^^^^^^^^^^^^^^^^^^^
OSError: side
`,
  ],
  [
    'Python: a logged traceback, then an exception',
    1,
    "KeyError: 'to'",
    `ERROR:root:first try failed
Traceback (most recent call last):
  File "/app/twice.py", line 2, in <module>
    try: 1/0
         ~^~
ZeroDivisionError: division by zero
Traceback (most recent call last):
  File "/app/twice.py", line 4, in <module>
    raise KeyError("to")
KeyError: 'to'
`,
  ],
  [
    'Python: a logged traceback, then sys.exit with a text',
    1,
    'the quota is used up',
    `ERROR:root:first try failed
Traceback (most recent call last):
  File "/app/handled.py", line 2, in <module>
    try: 1/0
         ~^~
ZeroDivisionError: division by zero
WARNING:root:200 OK
the quota is used up
`,
  ],
  [
    'Python: a printed traceback, then sys.exit with a text',
    1,
    'the quota is used up',
    `Traceback (most recent call last):
  File "/app/printed.py", line 2, in <module>
    try: 1/0
         ~^~
ZeroDivisionError: division by zero
WARNING:root:200 OK
the quota is used up
`,
  ],
  [
    'Python: a logged traceback, then a logged error',
    1,
    'ERROR:root:the quota is used up',
    `ERROR:root:first try failed
Traceback (most recent call last):
  File "/app/errlog.py", line 2, in <module>
    try: 1/0
         ~^~
ZeroDivisionError: division by zero
ERROR:root:the quota is used up
`,
  ],
  [
    'Python: a printed traceback, then another exit code',
    3,
    'no such order',
    `Traceback (most recent call last):
  File "/app/code3.py", line 2, in <module>
    try: 1/0
         ~^~
ZeroDivisionError: division by zero
no such order
`,
  ],
  [
    'Python: a logged traceback, and no other failure',
    1,
    'ZeroDivisionError: division by zero',
    `ERROR:root:giving up
Traceback (most recent call last):
  File "/app/handled2.py", line 2, in <module>
    try: 1/0
         ~^~
ZeroDivisionError: division by zero
WARNING:root:closed the pool
`,
  ],
  [
    'Python: a logged traceback, and later a kill',
    137,
    '',
    `ERROR:root:first try failed
Traceback (most recent call last):
  File "/app/killed.py", line 3, in <module>
    try: 1/0
         ~^~
ZeroDivisionError: division by zero
INFO:root:loading page 7
`,
  ],
  [
    'Node.js: an error with a cause',
    1,
    'Error: no address',
    `200 OK
file:///app/a.mjs:1
console.error('200 OK'); throw Object.assign(new Error('no address', {cause:new Error('inner')}), {code:'X'});
                                             ^

Error: no address
    at file:///app/a.mjs:1:46
    at #evaluateSync (node:internal/modules/esm/module_job:702:24)
    ... 5 lines matching cause stack trace ...
    at node:internal/main/run_main_module:33:47 {
  code: 'X',
  [cause]: Error: inner
      at file:///app/a.mjs:1:77
      at #evaluateSync (node:internal/modules/esm/module_job:702:24)
      at ModuleJobSync.runSync (node:internal/modules/esm/module_job:717:43)
      at node:internal/modules/esm/loader:383:11
      at TracingChannel.traceSync (node:diagnostics_channel:557:14)
      at ModuleLoader.importForEntryPoint (node:internal/modules/esm/loader:372:21)
      at Module.executeUserEntryPoint [as runMain] (node:internal/modules/run_main:184:34)
      at node:internal/main/run_main_module:33:47
}

Node.js v26.15.1
`,
  ],
  [
    'Go: a panic',
    1,
    'panic: assignment to entry in nil map',
    `panic: assignment to entry in nil map

goroutine 1 [running]:
main.main()
	/app/m.go:2 +0x28
exit status 2
`,
  ],
  [
    'Go: a nil pointer',
    1,
    'panic: runtime error: invalid memory address or nil pointer dereference',
    `panic: runtime error: invalid memory address or nil pointer dereference
[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x47db70]

goroutine 1 [running]:
main.main()
	/app/n.go:2 +0x10
exit status 2
`,
  ],
  [
    'a shell',
    1,
    'cat: /no/order.json: No such file or directory',
    `starting
cat: /no/order.json: No such file or directory
`,
  ],
  ['no output', 1, '', ''],
  ['only an indented line', 1, 'no such order', '  no such order\n'],
  ['a progress bar', 1, 'disk full', '10%\r20%\rdisk full\n'],
];

for (const [name, exitCode, reason, stderr] of failures) {
  test(`${name} gives the reason ${JSON.stringify(reason)}`, () => {
    const forms = [stderr, stderr.replaceAll('\n', '\r\n'), stderr.replace(/\w+Error/g, '\u001b[1;35m$&\u001b[0m')];
    assert.deepEqual(
      forms.map((form) => failureReason(form, exitCode)),
      [reason, reason, reason],
    );
  });
}
