"""Jobs, locks, rate limits and live settings over kvorum's HTTP API. Copy this file; it needs only Python 3.15.
All times are seconds. The manual is docs/python.md in kvorum's repository."""
import json, logging, math, os, re, signal, socket, ssl, time, traceback
from collections.abc import Callable, Coroutine, Generator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException
from multiprocessing.connection import wait as readable
from pathlib import Path
from threading import Event, Thread, Timer
from types import MappingProxyType
from typing import Any
from urllib.parse import quote, urlencode, urlsplit
lazy import asyncio

log = logging.getLogger("kvorum")
_TIMES = {"backoff", "delay", "every", "keep", "per", "timeout", "ttl", "wait"}
type _Ending = tuple[str, dict[str, Any], bytes]  # The route, query and body that end a job.
_RELEASE: _Ending = "release", {}, b""

class Error(Exception):
    """`code` is one of kvorum's error codes. If `may_have_happened`, read before you write again."""
    def __init__(self, code: str, message: str, status: int = 400, may_have_happened: bool = False) -> None:
        super().__init__(code, message)
        self.code, self.status, self.may_have_happened = code, status, may_have_happened
    def __str__(self) -> str:
        return ": ".join(self.args) + (" (the write may have happened)" if self.may_have_happened else "")

class Bury(Exception): """A job that raises this becomes a dead letter at once."""
class TimeLimit(BaseException): """This interrupts a job at its time limit, and passes `except Exception`."""

@dataclass
class Postpone(Exception):
    delay: float  # A job that raises this runs again after the delay, with new attempts.

@dataclass
class Lock:
    token: int  # It grows with each holder.
    guard: dict[str, Any]  # This comparison of a transaction holds as long as the lock does.
    lost: Event = field(default_factory=Event)  # It is set shortly before another program can get the lock.

@dataclass
class RateLimit:
    allowed: bool
    remaining: int
    retry_after: float
    def __bool__(self) -> bool: return self.allowed

class Job:
    def __init__(self, taken: Any) -> None:
        self.id: str = taken["id"]
        self.value: Any = taken["value"]
        self.attempt: int = taken["attempt"]
        self.group: str | None = taken.get("group")
        self.cancelled = Event()  # It is set after a cancel, or if another worker may get the job.
        self.unsent: list[bytes] = []

    def progress(self, value: object) -> None:
        """Returns at once. The latest value is sent within a second."""
        if len(body := _json(value)) > 16 * 1024:
            raise ValueError("the progress is above 16 KiB of JSON; store the data elsewhere")
        self.unsent[:] = [body]

class Client:
    """Threads and forked processes can share a client. A call tries the nodes in turn for `timeout`."""
    def __init__(self, endpoints: str = "", *, keyspace: str = "", prefix: str = "", timeout: float = 10) -> None:
        endpoints = endpoints or _env("ENDPOINTS") or "127.0.0.1:2379"
        names = re.sub(r"\w+://|,", " ", endpoints).split()
        self._nodes = [urlsplit("//" + re.sub(r"^:?(?=\d+$)", "127.0.0.1:", name)) for name in names]
        has_tls = re.search("(https|kvorums)://", endpoints) or _env("CA") or _env("CERT") or _env("SERVER_NAME")
        self._tls = ssl.create_default_context(cafile=_env("CA")) if has_tls else None
        if self._tls and (cert := _env("CERT")):
            self._tls.load_cert_chain(cert, _env("KEY"))
        self._root = "/ks/" + _part(keyspace or _env("KEYSPACE") or "default")
        self._prefix, self._timeout, self._current, self._token = prefix, timeout, 0, ""
        self._idle: dict[tuple[int, int], list[HTTPConnection]] = {}  # By process and node: a fork shares none.

    def add(self, queue: str, value: object, *, id: str | None = None, **options: float | str | None) -> str:
        """Returns the job's id. Only with `id` is it sent again after a lost answer, and the job may then run twice."""
        answer = self._recipe(f"/queues/{_part(queue)}/jobs", options | {"id": id}, _json(value), safe=bool(id))
        return str(answer["id"])

    def result(self, queue: str, id: str, *, wait: float = math.inf) -> Any:
        """Waits for the result of a job whose worker has `keep`. A dead letter raises JOB_FAILED."""
        end, path = time.monotonic() + wait, f"/queues/{_part(queue)}/result"
        while not (answer := self._recipe(path, {"id": id, "wait": min(30, _left(end))}, method="GET"))["done"]:
            if not _left(end):
                raise TimeoutError(f"the job {id} is not done after {wait} s")
        return answer.get("result")

    def repeat(self, queue: str, name: str, value: object, **schedule: float | str) -> None:
        """Adds a job at each tick of `every` or `cron`. The same schedule keeps its next tick."""
        self._recipe(f"/queues/{_part(queue)}/repeating", schedule | {"name": name}, _json(value), method="PUT")

    def work(self, queue: str, run: Callable[[Job], object], *, timeout: float = 30, time_limit: float = 0,
             keep: float | None = None, **options: float | str) -> None:
        """Runs one job at a time in the main thread, until SIGTERM or Ctrl-C. A second signal ends the process."""
        stopping, path, pid = list[int](), f"/queues/{_part(queue)}/", os.getpid()
        def stop(number: int, _: object) -> None:
            stopping.append(number)  # An Event has a lock, which a signal handler must not take.
            signal.signal(number, signal.SIG_DFL)
            if os.getpid() != pid:  # A process that a job has forked inherits this handler, and must not survive it.
                signal.raise_signal(number)
        def send(route: str, query: dict[str, Any], body: bytes = b"", **limits: float) -> Any:
            while True:
                try:
                    return self._recipe(path + route, query, body, "POST", True, **limits)
                except Error as error:
                    if error.status < 500 and error.status != 429:
                        raise
                    log.warning("%s in the queue %s has failed: %s", route, queue, error)
                time.sleep(0 if stopping else 1)
                if stopping:
                    return None
        # A hang-up could lose a job that is on its way. So a take is short, tries one node, and a stop waits for it.
        take = {"wait": 2, "timeout": timeout, "keep": keep, "worker": f"{socket.gethostname()}:{pid}"}
        handlers = {number: signal.signal(number, stop) for number in (signal.SIGINT, signal.SIGTERM)}
        try:
            while not stopping:
                if taken := send("take", take | options, budget=0):
                    route, query, body = _RELEASE if stopping else self._run(path, taken, run, time_limit, keep)
                    ended = send(route, query | {"receipt": taken["receipt"]}, body, patience=min(3, timeout / 6))
                    if ended and "dropped" in ended:
                        log.warning("%s: %s", taken["id"], ended["dropped"])
        finally:
            for number, handler in handlers.items():
                signal.signal(number, handler)

    def _run(self, path: str, taken: Any, run: Callable[[Job], object], limit: float, keep: float | None) -> _Ending:
        job, ttl, end = Job(taken), taken["timeoutMs"] / 1000, time.monotonic() + (limit or math.inf)
        def extend(**limits: Any) -> None:
            if not _left(end):  # Code that no signal interrupts must not keep its job.
                raise TimeoutError("it has reached its time limit")
            progress = job.unsent.pop() if job.unsent else b""
            try:
                self._recipe(path + "extend", {"receipt": taken["receipt"]}, progress, **limits)
            except Error as error:
                job.cancelled.set()
                if error.code != "JOB_CANCELLED":  # A cancelled job is extended, so that its group waits for it.
                    raise
        try:
            with _renewing(f"the job {job.id}", extend, ttl, min(1, ttl / 3), job.cancelled), _alarm(limit):
                result = asyncio.run(result) if isinstance(result := run(job), Coroutine) else result
        except Postpone as postponed:
            return "postpone", {"delay": postponed.delay}, b""
        except SystemExit, KeyboardInterrupt:
            raise
        except BaseException as error:  # These include asyncio's CancelledError, and a group with a TimeLimit.
            job.cancelled.set()
            log.exception("attempt %d of the job %s has failed", job.attempt, job.id)
            text = f"{type(error).__name__}: {' '.join(str(error).split())[:1000]}\n{traceback.format_exc()[-8000:]}"
            return "bury" if isinstance(error, Bury) else "fail", {}, text.encode(errors="replace")
        if job.cancelled.is_set():  # The function may have returned early, so the job does not count as done.
            return _RELEASE if _left(end) else ("fail", {}, b"the job has reached its time limit")
        try:
            body = b"" if keep is None or result is None else _json(result)
        except Exception as error:  # The work is done, so the job must not run again.
            return "done", {"dropped": f"it is no JSON: {error!a:.200}"}, b""
        return ("done", {}, body) if len(body) <= 2**20 else ("done", {"dropped": "it is above 1 MiB"}, b"")

    @contextmanager
    def lock(self, name: str, *, ttl: float = 10, wait: float = 3600, limit: int = 1) -> Generator[Lock]:
        """Holds a lock, or with `limit` a semaphore. Raises CONDITION_FAILED if it is not free within `wait`."""
        held, pid = self._recipe(f"/locks/{_part(name)}", {"ttl": ttl, "wait": wait, "limit": limit}), os.getpid()
        lock, lease, ttl = Lock(held["token"], held["guard"]), f"/leases/{held['lease']}", held["ttlMs"] / 1000
        def renew(**limits: Any) -> None:
            self.call("POST", lease + "/keep-alive", safe=True, **limits)
            self.call("GET", "/kv/" + _part(lock.guard["key"]), **limits)  # An operator can delete the key.
        try:
            with _renewing(f"the lock {name}", renew, ttl, ttl / 3, lock.lost):
                yield lock
        finally:
            with suppress(Error):  # A lease that is not revoked ends after its ttl.
                if os.getpid() == pid:  # A forked process that exits must not release the lock of its parent.
                    self.call("DELETE", lease, safe=True, patience=min(3, ttl / 6), budget=min(ttl, self._timeout))

    def rate_limit(self, name: str, *, limit: int, per: float, cost: int = 1) -> RateLimit:
        """The answer is true if the call may pass. After a lost answer it is sent again, and may count twice."""
        answer = self._recipe(f"/rate-limits/{_part(name)}", {"limit": limit, "per": per, "cost": cost})
        return RateLimit(answer["allowed"], answer["remaining"], answer["retryAfterMs"] / 1000)

    def txn(self, transaction: Mapping[str, object]) -> Any:
        """Takes and returns the JSON of `POST /txn`. Its keys do not get the client's prefix."""
        return json.loads(self.call("POST", "/txn", body=_json(transaction)))

    def config(self, prefix: str, defaults: Mapping[str, object]) -> Mapping[str, Any]:
        """Returns settings that a thread keeps up to date until the process ends. Call it once for each prefix."""
        prefix, presets, values = self._prefix + prefix, json.loads(_json(dict(defaults))), dict[str, Any]()
        keys = {prefix + name + suffix for name in presets for suffix in ("", "~removed")}
        def read() -> None:
            rows = map(json.loads, self.call("GET", "/kv/", {"prefix": prefix}).splitlines())
            stored, fresh = {row["key"]: row for row in rows if row.get("key") in keys}, dict[str, Any]()
            for name, preset in presets.items():
                try:
                    fresh[name] = _setting(stored.get(prefix + name), preset, stored.get(f"{prefix}{name}~removed", {}))
                except ValueError as error:
                    if not values:
                        raise ValueError(f"{prefix}{name}: {error}. Store a valid value with kvorum put") from None
                    log.warning("%s%s keeps its last value: %s", prefix, name, error)
            values.update(fresh)
        def follow() -> None:
            watch = f"{self._root}/kv/?watch&prefix={_part(prefix)}"
            while True:
                try:  # A watch sends its first event at once, and then one at least every 10 s.
                    with closing(self._connect(at := self._current, 15)) as connection:
                        connection.request("GET", watch, None, self._headers())
                        if (lines := connection.getresponse()).status != 200:
                            raise HTTPException(lines.read().decode())
                        for count, event in enumerate(line[5:] for line in lines if line.startswith(b"data:")):
                            if count == 0 or json.loads(event).get("key") in keys:
                                read()  # Unlike single events, a list shows all keys of a transaction together.
                except Exception as error:
                    log.warning("the settings %s may be old, because their watch has failed: %s", prefix, error)
                self._current = (at + 1) % len(self._nodes)
                time.sleep(1)
        read()
        Thread(target=follow, daemon=True).start()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=lambda: Thread(target=follow, daemon=True).start())
        return MappingProxyType(values)

    def _recipe(self, path: str, query: dict[str, Any], body: bytes = b"", method: str = "POST", safe: bool = True,
                **limits: float) -> Any:
        answer = self.call(method, path, query | {"prefix": self._prefix or None}, body, safe=safe, **limits)
        return json.loads(answer or b"null")

    def call(self, method: str, path: str, query: Mapping[str, Any] = {}, body: bytes = b"", *, safe: bool = False,
             patience: float = 3, budget: float | None = None) -> bytes:
        """Calls any route of the keyspace. A write that may have happened is sent again only if that is `safe`.
        A node may be silent for `patience`. Others are tried for the query's `wait` plus `budget`, unless it is 0."""
        waited, unsure, safe = time.monotonic() + query.get("wait", 0), False, safe or method == "GET"
        end = 0 if budget == 0 else waited + (budget or self._timeout)
        while True:
            at, connection, headers = self._current, None, self._headers()
            idle = self._idle.setdefault((os.getpid(), at), [])
            options = _query({**query, "wait": _left(waited)} if "wait" in query else query)
            try:
                connection = _reuse(idle, patience) or self._connect(at, patience)
                connection.request(method, f"{self._root}{path}?{options}", body, headers)
                while _left(waited if safe else end) > patience and not readable([connection.sock], patience):
                    self._connect(at, patience).close()  # This tells a long wait from a node that hangs.
                connection.sock.settimeout(_left(waited) + patience)
                data = (answer := connection.getresponse()).read()
                problem: Any = json.loads(data)["error"] if answer.status >= 300 else None
                idle.append(connection)
                connection = None
                if problem is None or problem["code"] == "RATE_LIMITED":
                    return data
                happened = problem.get("mayHaveHappened", answer.status >= 500)
                error = Error(problem["code"], problem["message"], answer.status, happened)
            except (OSError, HTTPException, ValueError, LookupError, TypeError) as cause:  # A proxy may have answered.
                error = Error("UNAVAILABLE", f"{self._nodes[at].netloc} has failed: {cause}", 503, bool(connection))
            finally:
                if connection:
                    connection.close()  # The node then takes the caller out of a lock's line.
            error.may_have_happened = unsure = method != "GET" and (unsure or error.may_have_happened)
            if is_passing := error.status in (429, 503):
                self._current = (at + 1) % len(self._nodes)
            if not is_passing or (unsure and not safe) or not _left(end):
                raise error
            time.sleep(min(0.2, patience / 5))

    def _headers(self) -> dict[str, str]:
        """Each call reads a token file again. One that is being rewritten is empty, and the last token then counts."""
        text = _env("AUTH_TOKEN") or (Path(path).read_text() if (path := _env("AUTH_TOKEN_FILE")) else "")
        self._token = "".join(text.split()) or self._token  # The error about a line break would show the token.
        return {"Authorization": f"Bearer {self._token}"} if self._token else {}

    def _connect(self, at: int, patience: float) -> HTTPConnection:
        connection = HTTPConnection(host := self._nodes[at].hostname or "", self._nodes[at].port or 2379, patience)
        connection.connect()
        connection.auto_open = 0  # It would open the next socket without TLS.
        if self._tls:
            connection.sock = self._tls.wrap_socket(connection.sock, server_hostname=_env("SERVER_NAME") or host)
        connection.request("GET", "/livez")  # No write goes to a node that accepts connections, but stays silent.
        if (answer := connection.getresponse()).status >= 500:
            raise HTTPException(f"/livez has the status {answer.status}")
        answer.read()
        return connection

def _reuse(idle: list[HTTPConnection], patience: float) -> HTTPConnection | None:
    with suppress(IndexError):
        while not (connection := idle.pop()).sock or readable([connection.sock], 0):
            connection.close()  # The node has closed its end.
        connection.sock.settimeout(patience)
        return connection
    return None

@contextmanager
def _renewing(what: str, renew: Callable[..., None], ttl: float, every: float, lost: Event) -> Generator[None]:
    """Calls `renew` in a thread, and sets `lost` if it is refused, or has not succeeded for most of `ttl`."""
    def loop(renewed: float) -> None:
        while not over.wait(every):
            began, left = time.monotonic(), _left(renewed + 0.9 * ttl)
            (timer := Timer(left, lost.set)).start()
            try:
                renew(patience=min(3, ttl / 6), budget=left)
            except Exception as error:
                log.log(logging.DEBUG if over.is_set() else logging.WARNING, "%s is lost: %s", what, error)
                return lost.set()
            finally:
                timer.cancel()
            renewed = began
    over = Event()
    Thread(target=loop, args=[time.monotonic()], daemon=True).start()
    try:
        yield
    finally:
        over.set()

@contextmanager
def _alarm(seconds: float) -> Generator[None]:
    def interrupt(*_: object) -> None:
        raise TimeLimit(f"the job has run for {seconds} s")
    try:
        if seconds:
            signal.signal(signal.SIGALRM, interrupt)
            signal.setitimer(signal.ITIMER_REAL, seconds)
        yield
    finally:
        if seconds:
            signal.setitimer(signal.ITIMER_REAL, 0)

def _setting(row: Any, preset: Any, removed: Any) -> Any:
    if row is None:
        return preset
    if "value" not in row:
        raise ValueError("the value is not UTF-8")
    value = row["value"] if isinstance(preset, str) else json.loads(row["value"], parse_constant=int)
    if not _fits(value, [preset]):
        raise ValueError(f"{row['value'][:200]} does not have the types of the default")
    return _completed(value, preset, json.loads(removed.get("value", "null")))

def _fits(value: Any, examples: list[Any]) -> bool:
    """A default of None allows anything, and each part of a value may be None."""
    alike = [each for each in examples if type(each) is type(value) or {type(each), type(value)} == {int, float}]
    parts: list[tuple[Any, list[Any]]] = [(item, sum(alike, [])) for item in value] if type(value) is list else []
    if type(value) is dict:
        parts = [(part, [each[name] for each in alike if name in each]) for name, part in value.items()]
    return not examples or None in examples or bool(alike) and all(x is None or _fits(x, own) for x, own in parts)

def _completed(value: Any, preset: Any, removed: Any) -> Any:
    """A missing field gets its default, unless `config.set` of Node.js has removed it."""
    if type(value) is not dict or type(preset) is not dict:
        return value
    gone = removed if type(removed) is dict else {}
    kept = {name: part for name, part in preset.items() if gone.get(name) is not True}
    return kept | {name: _completed(part, preset.get(name), gone.get(name)) for name, part in value.items()}

def _query(options: Mapping[str, Any]) -> str:
    texts = {name: f"{round(x * 1000)}ms" for name in _TIMES if isinstance(x := options.get(name), int | float)}
    texts |= {name: str(x).lower() for name, x in options.items() if isinstance(x, bool)}
    return urlencode({name.replace("_z", "Z"): texts.get(name, x) for name, x in options.items() if x is not None})

def _env(name: str) -> str | None: return os.environ.get(f"KVORUM_{name}") or None
def _json(value: object) -> bytes: return json.dumps(value, allow_nan=False, separators=(",", ":")).encode()
def _left(end: float) -> float: return max(0, end - time.monotonic())
def _part(name: str) -> str: return quote(name, safe="")
