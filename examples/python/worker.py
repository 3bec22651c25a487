"""Does the jobs of add_job.py until Ctrl-C: python3 worker.py"""
import kvorum


def send_email(job: kvorum.Job) -> str:
    order, to = job.value["order"], job.value["to"]
    if "@" not in to:
        raise ValueError(f"{to} is no e-mail address")
    return f"sent order {order} to {to} in attempt {job.attempt}"


kvorum.Client().work("emails", send_email, attempts=2, keep=3600, time_limit=60)
