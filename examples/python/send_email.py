"""A script that does one job, without the module: kvorum queue work emails -- python3 send_email.py"""
import json
import os
import sys

job = json.load(sys.stdin)
if "@" not in job["to"]:
    # Any exit code but 0 fails the attempt, and the last line of stderr is the reason.
    raise ValueError(f"{job['to']} is no e-mail address")
# With --keep, the output is the result of the job: JSON, or text like this.
print(f"sent order {job['order']} to {job['to']} in attempt {os.environ['KVORUM_JOB_ATTEMPT']}")
