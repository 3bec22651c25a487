"""Adds a job over HTTP: python3 add_job.py ORDER EMAIL"""
import json
import os
import sys
import time
import urllib.error
import urllib.parse
import urllib.request

NODES = os.environ.get("KVORUM_ENDPOINTS", "127.0.0.1:2379").split(",")


def add(queue, value, job_id):
    """Tries the nodes in turn. The id keeps a repeated request from adding the job twice."""
    query = urllib.parse.urlencode({"id": job_id}, quote_via=urllib.parse.quote)
    path = f"/queues/{urllib.parse.quote(queue, safe='')}/jobs?{query}"
    for node in NODES * 5:
        url = (node if "://" in node else f"http://{node}") + path
        request = urllib.request.Request(url, json.dumps(value).encode())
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
    raise RuntimeError(f"cannot add the job {job_id}: {failure}")


order, email = int(sys.argv[1]), sys.argv[2]
result = add("emails", {"order": order, "to": email}, f"order-{order}")
print("added" if result["added"] else "already there:", result["id"])
