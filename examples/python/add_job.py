"""Adds a job, and can wait for its result: python3 add_job.py ORDER EMAIL [--wait]"""
import sys

import kvorum

kv = kvorum.Client()
order, email = int(sys.argv[1]), sys.argv[2]
# While a job with this id exists, no second one is added.
job_id = kv.add("emails", {"order": order, "to": email}, id=f"order-{order}")
print("queued:", job_id)
if "--wait" in sys.argv[3:]:
    print("result:", kv.result("emails", job_id))
