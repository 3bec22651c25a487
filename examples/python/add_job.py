"""Adds a job over HTTP, and can wait for its result: python3 add_job.py ORDER EMAIL [--wait]"""
import json
import os
import sys
import time
import urllib.error
import urllib.parse
import urllib.request

NODES = os.environ.get("KVORUM_ENDPOINTS", "127.0.0.1:2379").split(",")


def call(queue, route, parameters, body=None):
    """Tries the nodes in turn."""
    query = urllib.parse.urlencode(parameters)
    path = f"/queues/{urllib.parse.quote(queue, safe='')}/{route}?{query}"
    for node in NODES * 5:
        url = (node if "://" in node else f"http://{node}") + path
        request = urllib.request.Request(url, body)
        if "KVORUM_AUTH_TOKEN" in os.environ:
            request.add_header("Authorization", f"Bearer {os.environ['KVORUM_AUTH_TOKEN']}")
        try:
            with urllib.request.urlopen(request, timeout=15) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            failure = error.read().decode()
            if error.code not in (429, 503):
                break
        except OSError as error:
            failure = error
        time.sleep(1)
    raise RuntimeError(f"{path}: {failure}")


def add(queue, value, job_id):
    """The id keeps a repeated request from adding the job twice."""
    return call(queue, "jobs", {"id": job_id}, json.dumps(value).encode())


def result(queue, job_id):
    """Waits until the job is done. Raises if it becomes a dead letter."""
    while True:
        answer = call(queue, "result", {"id": job_id, "wait": "10s"})
        if answer["done"]:
            return answer.get("result")


order, email = int(sys.argv[1]), sys.argv[2]
job = add("emails", {"order": order, "to": email}, f"order-{order}")
print("added" if job["added"] else "already there:", job["id"])
if "--wait" in sys.argv[3:]:
    print("result:", result("emails", job["id"]))
