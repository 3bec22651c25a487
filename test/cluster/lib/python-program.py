"""The Python side of the scenario `python`. It writes each event to its file at once, so that a kill loses none."""
import json
import sys
import time
from urllib.parse import quote

import kvorum

task = json.loads(sys.argv[1])
kv = kvorum.Client()
events = open(task["path"], "a", buffering=1)


def note(event, **more):
    events.write(json.dumps({"event": event, "ms": time.monotonic() * 1000, **more}) + "\n")


def run(job):
    fields = {"id": job.id, "group": job.group, "value": job.value}
    note("began", **fields)
    if job.value == "endless":
        job.progress("running")
        note("told" if job.cancelled.wait(60) else "hung", **fields)
        return
    time.sleep(0.01)
    if job.cancelled.is_set():
        return
    note("held", **fields)
    if job.value % 97 == 0 and job.attempt == 1:
        raise ValueError("the first attempt fails")
    note("succeeded", **fields)


def count():
    """Returns whether the counter has reached its end."""
    with kv.lock("counter", ttl=5) as lock:
        value = int(kv.call("GET", "/kv/" + quote(task["key"])))
        if value < task["end"]:
            write = {"if": [lock.guard], "then": [{"set": task["key"], "value": str(value + 1)}]}
            if kv.txn(write)["succeeded"]:
                note("counted", value=value + 1)
        return value >= task["end"]


match task["role"]:
    case "work":
        kv.work(task["queue"], run, timeout=5, attempts=100, backoff=0.1)
    case "count":
        while True:
            try:
                if count():
                    break
            except kvorum.Error as error:
                if not error.may_have_happened:
                    raise
                note("unknown")
    case "limit":
        note("ready")
        input()
        for _ in range(task["calls"]):
            note("passed" if kv.rate_limit(task["name"], limit=task["limit"], per=3600) else "refused")
            time.sleep(0.02)
